// Reads a configuration file again while the node runs: within two seconds of a change of it, or of a file that it names, and at once on
// request. A file with a mistake is logged once, and the old configuration stays. One reading ends before the next begins.
import { errorMessage, reportIfBug, secondMs } from '../../base/index.ts';
import { type Clock, followChanges, type OperatorFiles, type Timer, untilTickMs } from '../../ports/index.ts';

const lookMs = secondMs;

/**
 * Puts a configuration in force, or throws and changes nothing. It is then tried again, unless the error is a mistake of the files.
 * With the result `later` it is also offered again. `isAsked`: somebody has asked for this reading, and waits for it.
 */
export type ConfigTaker<Config> = (config: Config, isAsked: boolean) => unknown;

export interface WatchedFile<Config> {
  /** As it was first read. */
  readonly config: Config;
  /** Why the files as they are now are not in force. Undefined if they are, or have not been tried yet. */
  readonly mistake: unknown;
  /** `isPending`: `config` is offered too. */
  watch(take: ConfigTaker<Config>, isPending?: boolean): void;
  /** Reads the files and offers them, whether they have changed or not. Rejects with their mistake. */
  reload(): Promise<void>;
  close(): void;
}

export interface FileWatch<Config> {
  readonly clock: Clock;
  readonly files: OperatorFiles;
  /** Must have no effect but its result. What it reads is read again if any file has changed, so changes are noticed without parsing. */
  readonly parse: (files: OperatorFiles) => Promise<Config>;
  /** Whether an error of the taker would come again with the same files. */
  readonly isLasting?: (error: unknown) => boolean;
  /** Called once for each mistake, until the files have been in force again. */
  readonly onMistake: (fields: { readonly reason: string; readonly consequence: string }) => void;
}

/** Something that `parse` has read, and the result or the error that it has last given. */
interface Input {
  readonly read: () => unknown;
  outcome: string;
}

const failureOf = (error: unknown): string => reportIfBug(error) ?? `\0${errorMessage(error)}`;
const outcomeOf = (result: unknown): string => (typeof result === 'string' ? result : JSON.stringify(result));

/** Throws the errors of `parse`. */
export const openWatchedFile = <Config>(options: FileWatch<Config>): Promise<WatchedFile<Config>> =>
  new Watcher(options).open();

class Watcher<Config> implements WatchedFile<Config> {
  config!: Config;
  mistake: unknown;
  readonly #options: FileWatch<Config>;
  /** By the call. */
  readonly #inputs = new Map<string, Input>();
  readonly #mayHaveChanged: () => boolean;
  #take: ConfigTaker<Config> | undefined;
  #pending: { readonly config: Config } | undefined;
  #turns: Promise<unknown> = Promise.resolve();
  #timer: Timer | undefined;

  constructor(options: FileWatch<Config>) {
    this.#options = options;
    this.#mayHaveChanged = followChanges(options.files);
  }

  async open(): Promise<this> {
    this.config = await this.#parse();
    return this;
  }

  watch(take: ConfigTaker<Config>, isPending = false): void {
    this.#take = take;
    if (isPending) this.#pending = { config: this.config };
    this.#lookLater();
  }

  reload(): Promise<void> {
    return this.#inTurn(async () => {
      await this.#read();
      await this.#offer(true);
    });
  }

  close(): void {
    this.#take = undefined;
    this.#timer?.cancel();
  }

  #lookLater(): void {
    if (!this.#take) return;
    // The content must be the same twice: a file that is still being written may lack its roles, which would make every user admin.
    const look = async (): Promise<void> => ((await this.#hasChanged()) ? this.#read() : this.#offer(false));
    const again = (): void => this.#lookLater();
    const { clock } = this.#options;
    this.#timer = clock.setTimer(this.#pending ? lookMs : untilTickMs(clock, lookMs), () => {
      if (this.#mayHaveChanged() || this.#pending) void this.#inTurn(look).then(again, again);
      else again();
    });
  }

  #parse(): Promise<Config> {
    const { files, parse } = this.#options;
    this.#inputs.clear();
    return parse({
      readText: (path, code) => this.#watched(`text ${path}`, () => files.readText(path, code)),
      readBase64: (path) => this.#watched(`bytes ${path}`, () => files.readBase64(path)),
      findFiles: (pattern, folder) =>
        this.#watched(`list ${folder} ${pattern}`, () => files.findFiles(pattern, folder)),
      realPath: (path) => this.#watched(`link ${path}`, () => files.realPath(path)),
      variable: files.variable,
    });
  }

  #watched<Result>(call: string, read: () => Result | Promise<Result>): Result | Promise<Result> {
    const note = (outcome: string): void => void this.#inputs.set(call, { read, outcome });
    try {
      const result = read();
      if (result instanceof Promise) void result.then(outcomeOf, failureOf).then(note);
      else note(outcomeOf(result));
      return result;
    } catch (error) {
      note(failureOf(error));
      throw error;
    }
  }

  async #hasChanged(): Promise<boolean> {
    const changes = this.#inputs.values().map(async (input) => {
      const before = input.outcome;
      input.outcome = await Promise.resolve().then(input.read).then(outcomeOf, failureOf);
      return input.outcome !== before;
    });
    return (await Promise.all(changes)).includes(true);
  }

  async #read(): Promise<void> {
    this.#pending = undefined;
    this.#pending = { config: await this.#parse() };
  }

  async #offer(isAsked: boolean): Promise<void> {
    if (!this.#pending || !this.#take || (await this.#take(this.#pending.config, isAsked)) === 'later') return;
    this.#pending = undefined;
    this.mistake = undefined;
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const { onMistake, isLasting } = this.#options;
    const done = this.#turns.then(work);
    this.#turns = done.catch((error: unknown) => {
      reportIfBug(error);
      const reason = errorMessage(error);
      const before = this.mistake && errorMessage(this.mistake);
      this.mistake = error;
      if (isLasting?.(error)) this.#pending = undefined;
      if (reason !== before) onMistake({ reason, consequence: 'the previous configuration stays in effect' });
    });
    return done;
  }
}
