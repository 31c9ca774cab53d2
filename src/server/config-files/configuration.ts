// The configuration of a node, and its one path: read (node-file.ts), check (checked-file.ts), apply. As in Prometheus, one value is
// loaded whole, and then handed to all that follow it. A file with a mistake changes nothing.
//
// A start is the exception, because it has no earlier file to keep. After a mistake that leaves the rest readable, it applies the rest.
// It then removes no limits, and reports the mistake like a reload.
import type { Problem } from '../../api/index.ts';
import { hasCode, secondMs, TimbalaError } from '../../base/index.ts';
import { limitsName } from '../../documents/index.ts';
import type { ConfigFile } from '../../documents/yaml/index.ts';
import {
  type Clock,
  type Log,
  type OperatorFiles,
  type SettingChecks,
  withFiles,
  type WorkerHandle,
} from '../../ports/index.ts';
import type { DocumentService } from '../documents/document-service.ts';
import type { FileInForce } from '../common/feature.ts';
import { type MetricFamily, single } from '../common/metric-registry.ts';
import type { CheckedFile, FileChecks } from './checked-file.ts';
import { EndedSections } from './ended-sections.ts';
import type { NodeFileReader } from './file-reader.ts';
import type { KnownSettings } from './file-sections.ts';
import type { NodeFile } from './node-file.ts';
import { offeredLine } from './offered-line.ts';
import type { ShownFile } from './shown-file.ts';
import { openWatchedFile, type WatchedFile } from '../common/watched-file.ts';

export interface ConfigurationPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly files: OperatorFiles;
  readonly settingChecks: SettingChecks;
}

export interface ConfigurationOptions<Settings extends KnownSettings> extends Pick<FileChecks, 'readRuleFiles'> {
  /** Undefined: the node has no file, which counts as a file without sections. */
  readonly path: string | undefined;
  readonly isScraping?: boolean;
  /** Entries that the operator has turned off by an option. */
  readonly declined?: readonly string[];
  readonly documents: DocumentService;
  /** Called only if the node has a file, or once had one. */
  loadReader(): Promise<NodeFileReader<Settings>>;
  /** Starts the role `config`. */
  spawn(): WorkerHandle;
  /** If it rejects, it must have changed nothing. */
  apply(settings: Partial<Settings>): Promise<void>;
  /** Why the limits of a new file must not replace those of the file before. Undefined if they may. */
  limitsRefusal(text: string, earlierText: string | undefined): Promise<string | undefined>;
  /** Called when `confirmsLimits` may have changed. Resolves when storage follows the limits. Must not reject. */
  followLimits(): Promise<void>;
}

/** How long a rule file may be away before its groups are removed. Other changes wait as long. */
export const awayMsMax = 20 * secondMs;

const noFile: CheckedFile<{}> = {
  documents: { global: undefined, limits: undefined, rules: undefined },
  settings: {},
  guards: [],
  declined: [],
  mistake: undefined,
  warnings: [],
  lines: undefined,
};
const validHelp = '0 while the configuration file or a rule file is invalid, so that older settings are in effect.';
const endedHelp =
  'Number of important sections, such as backup or alerting, that have disappeared from the configuration file.';

export class NodeConfiguration<Settings extends KnownSettings = KnownSettings> {
  readonly #ports: ConfigurationPorts;
  readonly #options: ConfigurationOptions<Settings>;
  readonly #sections: EndedSections;
  #watched: WatchedFile<NodeFile<Settings>> | undefined;
  /** Undefined until the start has applied one. */
  #inForce: CheckedFile | undefined;
  #file: (NodeFile & { readonly source: ConfigFile }) | undefined;
  /** When a file was last read without a mistake. Undefined if none was. */
  readMs: number | undefined;
  /** Why the files as they are now are not in force. Empty if they are. */
  #refusal = '';
  /** Monotonic. */
  #awaySinceMs: number | undefined;
  #isClosed = false;

  readonly #offer: FileInForce['offer'] = (keys, value) => offeredLine(this.#file, keys, value);

  constructor(ports: ConfigurationPorts, options: ConfigurationOptions<Settings>) {
    this.#ports = ports;
    this.#options = options;
    this.#sections = new EndedSections(options.documents.own, ports.log);
  }

  /** Throws CONFIG_FILE and RULES_INVALID. */
  async start(): Promise<void> {
    const { clock, log, files, settingChecks } = this.#ports;
    const { path, isScraping = false, spawn, followLimits } = this.#options;
    if (path === undefined)
      return this.#apply({
        ...noFile,
        guards: this.#sections.knowsAny ? (await this.#options.loadReader()).guardsOf({}) : [],
      });
    const { parseNodeFile, parseIfLarge } = await this.#options.loadReader();
    const watched = await openWatchedFile({
      clock,
      files,
      parse: async (read) =>
        (await parseIfLarge(path, isScraping, { files: read, clock, spawn })) ??
        withFiles(read, (atHand) => parseNodeFile(path, { ...atHand, checkTls: settingChecks.checkTls }, isScraping)),
      isLasting: (error) => hasCode(error, 'RULES_INVALID', 'CONFIG_FILE'),
      onMistake: (fields) => {
        this.#refusal = fields.reason;
        log.error('config-not-read', fields);
        void followLimits();
      },
    });
    this.#watched = watched;
    const outcome = await this.#take(watched.config, false);
    if (!this.#isClosed) watched.watch((file, isAsked) => this.#take(file, isAsked), outcome === 'later');
  }

  /** Resolves when the files as they are now are in force. Rejects with their mistake, or with DOCUMENTS_UNAVAILABLE. */
  async reload(): Promise<void> {
    await this.#watched?.reload();
    await this.#options.documents.demandPublished();
  }

  close(): void {
    this.#isClosed = true;
    this.#watched?.close();
  }

  async #take(file: NodeFile<Settings>, isAsked: boolean): Promise<'later' | undefined> {
    const { clock, log, settingChecks } = this.#ports;
    const { path, documents, readRuleFiles } = this.#options;
    const { checkNodeFile, sourceOf, vanishedRules } = await this.#options.loadReader();
    const isStart = this.#inForce === undefined;
    const vanished = vanishedRules(file.settings.rules, documents.present());
    const nowMs = clock.monotonicMs();
    this.#awaySinceMs = vanished.isAnyAway && !vanished.mistake ? (this.#awaySinceMs ?? nowMs) : undefined;
    // A request to reload means that the files are complete.
    const waits = !isAsked && nowMs - (this.#awaySinceMs ?? -Infinity) < awayMsMax;
    if (waits && !isStart) return 'later';
    const checked = await checkNodeFile(file, { settingChecks, readRuleFiles });
    const mistake = checked.mistake ?? vanished.mistake;
    if (mistake && !isStart) throw mistake;
    if (!isStart) await this.#reviewLimits(checked);
    await this.#apply({ ...checked, mistake }, waits || vanished.mistake !== undefined);
    this.#file = { ...file, source: sourceOf(file) };
    if (!mistake) this.readMs = clock.nowMs();
    if (mistake) {
      log.error('config-not-read', {
        reason: mistake.message,
        consequence: 'the node starts with the rest of the file',
      });
    } else {
      const { settings, ignored, notes } = file;
      const { backup } = settings;
      const { ruleFiles = [] } = settings.rules;
      log.info('config-read', {
        path,
        makesBackups: backup !== undefined,
        ruleFilesCount: ruleFiles.length,
        ignored,
        ...(notes.length > 0 && { notes }),
      });
    }
    if (waits) return 'later';
    this.#awaySinceMs = undefined;
    return undefined;
  }

  async #reviewLimits({ documents }: CheckedFile<Settings>): Promise<void> {
    const text = documents.limits?.[0]?.text;
    const earlierText = this.#inForce?.documents.limits?.[0]?.text;
    const refusal = text && text !== earlierText && (await this.#options.limitsRefusal(text, earlierText));
    if (refusal) throw new TimbalaError('CONFIG_FILE', `${this.#options.path}: timbala.limits: ${refusal}`);
  }

  /** `keepsRules`: the groups that are in force stay for now. */
  async #apply(file: CheckedFile<Settings>, keepsRules = false): Promise<void> {
    const { documents, apply, followLimits } = this.#options;
    const { global, limits, rules } = file.documents;
    if (this.#isClosed) return;
    await apply(file.settings);
    for (const reason of file.warnings)
      if (!this.#inForce?.warnings.includes(reason)) this.#ports.log.warn('config-doubtful', { reason });
    this.#inForce = file;
    this.#refusal = '';
    documents.sources.setOwn(file.lines && { ...file.lines, limitsText: limits?.[0]?.text });
    await this.#sections.follow(file.guards, [...file.declined, ...(this.#options.declined ?? [])]);
    await documents.setFiles({
      global,
      limits: limits ?? (file.mistake ? undefined : 'none'),
      rules: keepsRules ? undefined : rules,
    });
    await followLimits();
  }

  /** The lines of the file that is in force. */
  get lines(): CheckedFile['lines'] {
    return this.#inForce?.lines;
  }

  get #mistake(): string {
    return this.#refusal || (this.#inForce?.mistake?.message ?? '');
  }

  /**
   * False if the limits in force came from a file, and this node's file is refused or says something else. The operator may have tried to
   * take them back. So time on this node does not count towards the day after which retention by selector removes samples.
   */
  get confirmsLimits(): boolean {
    const inForce = this.#options.documents.limitsFromFile;
    return inForce === undefined || (this.#mistake === '' && inForce === this.#inForce?.documents.limits?.[0]?.text);
  }

  get inForce(): FileInForce {
    const { path, documents } = this.#options;
    const { declined, documents: given } = this.#inForce ?? noFile;
    const { text = '', isFromFile } = documents.own.get(limitsName) ?? {};
    const ofFile = text === given.limits?.[0]?.text ? 'own-file' : 'other-file';
    const source = this.#file?.source;
    const limitsFile = documents.sources.of(limitsName);
    return {
      path,
      mistake: this.#mistake,
      limitsSource: text === '' ? 'none' : isFromFile ? ofFile : 'api',
      otherLimitsFile: typeof limitsFile !== 'string' && limitsFile.member ? limitsFile : undefined,
      declined,
      has: (keys) => (source?.valueAt(keys) ?? null) !== null,
      placeOf: (keys) => source?.placeOf(keys) ?? path ?? 'the file of --config-file',
      offer: this.#offer,
    };
  }

  /** The file that is in force, without secrets. */
  async shown(): Promise<ShownFile | undefined> {
    return this.#file && (await this.#options.loadReader()).shownFile(this.#file);
  }

  metrics(): MetricFamily[] {
    const valid = single('timbala_config_valid', validHelp, Number(this.#mistake === ''));
    const ended = single('timbala_config_sections_ended', endedHelp, this.#sections.count);
    return this.#options.path === undefined ? [ended] : [valid, ended];
  }

  problems(): Problem[] {
    const { documents } = this.#options;
    const { documents: given, warnings } = this.#inForce ?? noFile;
    const problems: Problem[] = [];
    const fileName = this.#options.path ?? 'a file for --config-file';
    if (this.#mistake !== '') {
      const meanwhile = this.#refusal
        ? 'the previous configuration stays in effect, with its rules and jobs, and this node might fail to restart'
        : 'only the rest of it is in effect';
      const remedy = `Correct the file. Until then ${meanwhile}.`;
      problems.push({
        level: 'error',
        topic: 'configuration',
        what: `The configuration has an error: ${this.#mistake}.`,
        remedy,
      });
    }
    for (const warning of warnings)
      problems.push({ level: 'warning', what: `A setting has no effect: ${warning}.`, remedy: 'Correct the file.' });
    for (const note of this.#file?.problems ?? [])
      problems.push({ level: 'warning', what: `${note}.`, remedy: 'Then remove the setting from the file.' });
    if (!given.rules && documents.hasRulesFromOwnFiles(given.global === undefined)) {
      const { line, where } = this.#offer(['rule_files'], '[]');
      problems.push({
        level: 'warning',
        what: 'Rules or global rule settings that came from --config-file are still in effect, but no file of this node has them.',
        remedy: `Put rule_files back into ${fileName}. To remove them, put this line ${where}:`,
        line,
      });
    }
    return [...problems, ...this.#sections.problems(fileName, this.#offer), ...documents.problems()];
  }
}
