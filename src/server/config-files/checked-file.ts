// Checks the file of --config-file as a whole, with its rule files, keys and certificates. `timbala config check`, the start and every
// reload call this, so they find the same mistakes. It changes nothing, and sends no request.
import { errorText, reportIfBug, TimbalaError } from '../../base/index.ts';
import { type DocumentChange, demandRoomFor, globalName, limitsName } from '../../documents/index.ts';
import type { FileLines } from '../../model/index.ts';
import type { SettingChecks } from '../../ports/index.ts';
import type { RuleFileText } from '../../rules/index.ts';
import type { FileChecking, Guard } from '../common/feature.ts';
import { eachSection, type FileSections, guardsOf, type KnownSettings } from './file-sections.ts';
import { type NodeFile, sourceOf } from './node-file.ts';

export interface FileChecks {
  readonly settingChecks: SettingChecks;
  /** `documentsOfFiles` of the module `rules`. A node runs it in a worker, because it may take seconds. */
  readRuleFiles(files: readonly RuleFileText[]): Promise<DocumentChange[]>;
}

export interface CheckedFile<Settings = KnownSettings> {
  /** Empty: the node has no file. */
  readonly settings: Partial<Settings>;
  readonly guards: readonly Guard[];
  /** The entries of guards that say `null`. */
  readonly declined: readonly string[];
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
export async function checkNodeFile<Settings extends KnownSettings>(
  sections: FileSections<Settings>,
  file: NodeFile<Settings>,
  { settingChecks, readRuleFiles }: FileChecks,
): Promise<CheckedFile<Settings>> {
  const source = sourceOf(file);
  const { settings, declined, lines } = file;
  const { ruleFiles, global } = settings.rules;
  const documents = {
    global: documentsOf(globalName, global),
    limits: documentsOf(limitsName, settings.limits),
    rules: ruleFiles?.length ? await readRuleFiles(ruleFiles) : ruleFiles && [],
  };
  const warnings = [...file.warnings];
  let mistake = file.mistake === undefined ? undefined : new TimbalaError('CONFIG_FILE', file.mistake);
  const attempt = async (at: readonly string[], check: () => unknown): Promise<void> => {
    try {
      await check();
    } catch (error) {
      reportIfBug(error);
      mistake ??= source.mistake(at, errorText(error));
    }
  };
  const checking: FileChecking = {
    file: source,
    settingChecks,
    attempt,
    warn: (error) => void warnings.push(errorText(error)),
  };
  for (const [name, { check }] of eachSection(sections)) await check(settings[name], checking);
  await attempt(['rule_files'], () => demandRoomFor(Object.values(documents).flatMap((each) => each ?? [])));
  return { settings, guards: guardsOf(sections, settings), declined, documents, mistake, warnings, lines };
}
