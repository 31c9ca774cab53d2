// How a feature joins the node: by a NodeFeature, which services.ts lists, and, if it has settings, by a FileSection of the same name in
// sections.ts.
// No member is optional, so the compiler finds what a new feature has forgotten. Other folders import only a feature's index.ts and
// section.ts. These are two files, because a node without a configuration file loads no schema.
import type * as z from 'zod';
import type { ForwardingEntry, Problem, SettingsPage, StorageStatusPage } from '../../api/index.ts';
import type { TimbalaError } from '../../base/index.ts';
import type { ConfigFile } from '../../documents/yaml/index.ts';
import type { FileLines, Tenants } from '../../model/index.ts';
import type { SettingChecks } from '../../ports/index.ts';
import type { FilesAndChecks } from '../../targets/index.ts';
import type { MetricFamily } from './metric-registry.ts';
import type { NodeRoute } from './route.ts';

/** It needs no node, so `timbala config check` and the JSON Schema use it too. */
export interface FileSection<Settings> {
  /** Its keys at the top of the file, below `global`, and below `timbala`. */
  readonly keys: Readonly<Record<'top' | 'global' | 'timbala', z.ZodRawShape>>;
  /** Throws CONFIG_FILE. */
  read(reading: FileReading): Settings;
  /** What only the machine can tell, such as whether a key fits its certificate. */
  check(settings: Settings, checking: FileChecking): Promise<void>;
  /** `settings` is undefined if the node has no file. */
  guards(settings: Settings | undefined): Guard[];
}

export interface FileReading {
  readonly file: ConfigFile;
  readonly path: string;
  readonly files: FilesAndChecks;
  readonly isScraping: boolean;
  /** Parses an entry below `timbala`. */
  own<Value>(name: string, schema: z.ZodType<Value>): Value;
  /** Says that these keys at the top are not read. */
  ignore(names: readonly string[]): void;
}

export interface FileChecking {
  readonly file: ConfigFile;
  readonly settingChecks: SettingChecks;
  /** An error of `check` becomes a mistake at this entry. */
  attempt(at: readonly string[], check: () => unknown): Promise<void>;
  warn(error: TimbalaError): void;
}

/** An entry that must not leave the file unnoticed. */
export interface Guard {
  /** Such as `timbala.backup`. */
  readonly entry: string;
  readonly isGiven: boolean;
  readonly whenGone: string;
  /** What the configuration no longer has, and what is to be done besides putting it back. Undefined: the loss is only logged. */
  readonly problem: { readonly lost: string; readonly besides: string } | undefined;
}

export interface NodeFeature<Settings> {
  routes(): NodeRoute[];
  /** Undefined: the node has no file. Only the first feature may reject, so that a file which is refused changes nothing. */
  apply(settings: Settings | undefined): void | Promise<void>;
  /** Called when the node listens. */
  start(node: ListeningNode): void;
  /** Ends what it does without a request. Storage and the cluster still work. */
  stop(): void | Promise<void>;
  metrics(view: NodeView): MetricFamily[] | Promise<MetricFamily[]>;
  /** Asks no other member, and never rejects. `tenants`: those that it may name. */
  problems(view: NodeView, tenants: Tenants): FeatureProblems | Promise<FeatureProblems>;
  /** Its groups of GET /api/v1/status/settings. */
  shownSettings(file: FileInForce): Promise<Partial<SettingsPage>>;
}

/** The promises never reject. */
export interface ListeningNode {
  readonly name: string;
  /** By which browsers reach it. */
  readonly url: string;
  /** It takes writes, and answers queries. */
  readonly ready: Promise<void>;
  /** It also has the documents of its cluster. */
  readonly informed: Promise<void>;
}

export interface NodeView {
  readonly file: FileInForce;
  /** Undefined if the threads of storage do not respond. */
  readonly storage: StorageStatusPage | undefined;
  readonly headMinMs: number | undefined;
}

/** The configuration file as the node applies it. */
export interface OfferedLine {
  readonly line: string;
  /** Completes "Put this line …". */
  readonly where: string;
}

export interface FileInForce {
  /** Undefined: the node has no file. */
  readonly path: string | undefined;
  /** Why the file as it is now is not in force. Empty if it is. */
  readonly mistake: string;
  /** The entries of guards that say `null`. */
  readonly declined: readonly string[];
  /** Where the limits in force come from. `other-file`: from that of another member, or from an earlier one of this node. */
  readonly limitsSource: 'own-file' | 'other-file' | 'api' | 'none';
  /** The file of another member that has set the limits, if one that responds has it. */
  readonly otherLimitsFile: FileLines | undefined;
  /** Whether the file sets what these keys lead to. */
  has(keys: readonly string[]): boolean;
  /** The path, with the line of the innermost of these keys that the file has. */
  placeOf(keys: readonly string[]): string;
  /** A line that gives this value to a key at the top of the file, or in its section `timbala` or `global`. */
  offer(keys: readonly string[], value: string): OfferedLine;
}

/** What a member tells the others. Later releases read it too, so fields may only be added. */
export interface OwnProblems {
  readonly problems: readonly Problem[];
  readonly alerting: AlertingState;
  /** Whether the series that it scrapes get the external labels. Undefined if it scrapes none. */
  readonly storesExternalLabels?: boolean | undefined;
  /** Only for a reader of all tenants. */
  readonly jobs?: MemberJobs | undefined;
  /** The entries of `timbala.forward`. Only for a reader of all tenants. */
  readonly forwardNames?: readonly string[] | undefined;
  /** The state of those entries that the reader may see. */
  readonly forwarding?: readonly ForwardingEntry[] | undefined;
  /** Of its HTTP API. */
  readonly hasAuthentication?: boolean | undefined;
  /** A hash of the key with which it connects to other members, if it has one. */
  readonly keyHash?: string | undefined;
  /** It has a key, but also admits members that lack it. */
  readonly allowsPlain?: boolean | undefined;
}

export type FeatureProblems = Pick<OwnProblems, 'problems'> & Partial<OwnProblems>;

/**
 * `unneeded`: there is no alerting rule, or the file says `alerting: null`. `unset`: no Alertmanager is configured. `failing`: none
 * takes alerts. `untried`: one has lately been sent none.
 */
export type AlertingState = 'unneeded' | 'unset' | 'failing' | 'untried' | 'working';

/** The names of a member's jobs. */
export interface MemberJobs {
  /** Those that need a second member. */
  readonly shared: readonly string[];
  /** Those that have just come or gone, and those whose targets are all on this machine. */
  readonly exempt: readonly string[];
}
