// Checks the file of --config-file as a whole, with its rule files, keys and certificates. `timbala config check`, the start and every
// reload call this, so they find the same mistakes. It changes nothing, and sends no request.
import { errorText, reportIfBug, type TimbalaError } from '../../base/index.ts';
import { type DocumentChange, demandRoomFor, globalName, limitsName } from '../../documents/index.ts';
import type { FileLines } from '../../model/index.ts';
import type { SettingChecks } from '../../ports/index.ts';
import type { RuleFileText } from '../../rules/index.ts';
import type { NodeFile } from './node-file.ts';
import { readSections } from './section-names.ts';

export interface FileChecks {
  readonly settingChecks: SettingChecks;
  /** `documentsOfFiles` of the module `rules`. A node runs it in a worker, because it may take seconds. */
  readRuleFiles(files: readonly RuleFileText[]): Promise<DocumentChange[]>;
}

export interface CheckedFile extends Pick<
  NodeFile,
  'alerting' | 'scraping' | 'externalLabels' | 'backup' | 'bucket' | 'declined'
> {
  /** Each is undefined if the file lacks the section. */
  readonly documents: Readonly<Record<'global' | 'limits' | 'rules', readonly DocumentChange[] | undefined>>;
  /** It refuses the file, except at a start: a node that takes no writes loses more than one that lacks a setting. */
  readonly mistake: TimbalaError | undefined;
  /** What has no effect, and does no harm. */
  readonly warnings: readonly string[];
  /** Undefined: the node has no file. */
  readonly lines: FileLines | undefined;
}

function documentsOf(name: string, text: string | undefined): DocumentChange[] | undefined {
  if (text === undefined) return undefined;
  return text === '' ? [] : [{ name, text, isFromFile: true, recordedNames: [] }];
}

/** Throws RULES_INVALID and CONFIG_FILE, which also stop a start. */
export async function checkNodeFile(
  file: NodeFile,
  { settingChecks, readRuleFiles }: FileChecks,
): Promise<CheckedFile> {
  const { source, ruleFiles, alerting, scraping, externalLabels, backup, bucket, declined } = file;
  const documents = {
    global: documentsOf(globalName, file.global),
    limits: documentsOf(limitsName, file.limits),
    rules: ruleFiles?.length ? await readRuleFiles(ruleFiles) : ruleFiles && [],
  };
  const warnings = [...file.warnings];
  let { mistake } = file;
  const attempt = async (at: readonly string[], check: () => unknown): Promise<void> => {
    try {
      await check();
    } catch (error) {
      reportIfBug(error);
      mistake ??= source.mistake(at, errorText(error));
    }
  };
  for (const [name, section] of Object.entries({ bucket, backup })) {
    if (!section) continue;
    await attempt(['timbala', name], () => settingChecks.checkPlace(section.place));
    const idle = await settingChecks.idleSettings(section.place);
    if (!idle) continue;
    const what = `${idle.folder} is a folder on this machine, so the endpoint, region and keys beside it have no effect`;
    const error = source.mistake(['timbala', name, 'url'], `${what}. ${idle.remedy}`);
    if (!idle.isInUse) throw error;
    warnings.push(errorText(error));
  }
  for (const [index, { tls }] of alerting?.alertmanagers.entries() ?? []) {
    if (tls) await attempt(['alerting', 'alertmanagers', `${index}`, 'tls_config'], () => settingChecks.checkTls(tls));
  }
  await attempt(['rule_files'], () => demandRoomFor(Object.values(documents).flatMap((each) => each ?? [])));
  return {
    documents,
    alerting,
    scraping,
    externalLabels,
    backup,
    bucket,
    declined,
    mistake,
    warnings,
    lines: source.linesOf(readSections),
  };
}
