// Reads a configuration file again while the node runs: within two seconds of a change of it, or of a file that it names, and at once on
// request. A file with a mistake is logged once, and the old configuration stays. One reading ends before the next begins.
import { errorMessage, reportIfBug, secondMs } from '../base/index.ts';
import type { Clock, Timer } from '../ports/index.ts';

const lookMs = secondMs;

/**
 * Puts a configuration in force, or throws and changes nothing. It is then tried again, unless the error is a mistake of the files.
 * With the result `later` it is also offered again. `isAsked`: somebody has asked for this reading, and waits for it.
 */
export type ConfigTaker<Config> = (config: Config, isAsked: boolean) => unknown;

export interface WatchedFile<Config> {
  /** As it was first read. */
  readonly config: Config;
  /** `isPending`: `config` is offered too. */
  watch(take: ConfigTaker<Config>, isPending?: boolean): void;
  /** Reads the files and offers them, whether they have changed or not. Rejects with their mistake. */
  reload(): Promise<void>;
  close(): void;
}

export interface FileWatch<Config> {
  readonly clock: Clock;
  /** Reads everything through `watched`, which calls its argument now and at every later look. So changes are noticed without parsing. */
  readonly parse: (watched: (read: () => string) => string) => Config;
  /** Whether an error of the taker would come again with the same files. */
  readonly isLasting?: (error: unknown) => boolean;
  /** Called once for each mistake, until the files have been in force again. */
  readonly onMistake: (fields: { readonly reason: string; readonly consequence: string }) => void;
}

function outcomeOf(read: () => string): string {
  try {
    return read();
  } catch (error) {
    reportIfBug(error);
    return `\0${errorMessage(error)}`;
  }
}

/** Throws the errors of `parse`. */
export const openWatchedFile = <Config>(options: FileWatch<Config>): WatchedFile<Config> => new Watcher(options);

class Watcher<Config> implements WatchedFile<Config> {
  readonly config: Config;
  readonly #options: FileWatch<Config>;
  #inputs: { readonly read: () => string; text: string }[] = [];
  #take: ConfigTaker<Config> | undefined;
  #pending: { readonly config: Config } | undefined;
  #complaint = '';
  #turns: Promise<unknown> = Promise.resolve();
  #timer: Timer | undefined;

  constructor(options: FileWatch<Config>) {
    this.#options = options;
    this.config = this.#parse();
  }

  watch(take: ConfigTaker<Config>, isPending = false): void {
    this.#take = take;
    if (isPending) this.#pending = { config: this.config };
    this.#lookLater();
  }

  reload(): Promise<void> {
    return this.#inTurn(() => {
      this.#read();
      return this.#offer(true);
    });
  }

  close(): void {
    this.#take = undefined;
    this.#timer?.cancel();
  }

  #lookLater(): void {
    if (!this.#take) return;
    // The content must be the same twice: a file that is still being written may lack its roles, which would make every user admin.
    const look = async (): Promise<void> => (this.#hasChanged() ? this.#read() : this.#offer(false));
    const again = (): void => this.#lookLater();
    this.#timer = this.#options.clock.setTimer(lookMs, () => void this.#inTurn(look).then(again, again));
  }

  #parse(): Config {
    this.#inputs = [];
    return this.#options.parse((read) => {
      const input = { read, text: outcomeOf(read) };
      this.#inputs.push(input);
      return input.text.startsWith('\0') ? read() : input.text;
    });
  }

  #hasChanged(): boolean {
    return this.#inputs.filter((input) => input.text !== (input.text = outcomeOf(input.read))).length > 0;
  }

  #read(): void {
    this.#pending = undefined;
    this.#pending = { config: this.#parse() };
  }

  async #offer(isAsked: boolean): Promise<void> {
    if (!this.#pending || !this.#take || (await this.#take(this.#pending.config, isAsked)) === 'later') return;
    this.#pending = undefined;
    this.#complaint = '';
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const { onMistake, isLasting } = this.#options;
    const done = this.#turns.then(work);
    this.#turns = done.catch((error: unknown) => {
      reportIfBug(error);
      const [reason, before] = [errorMessage(error), this.#complaint];
      this.#complaint = reason;
      if (isLasting?.(error)) this.#pending = undefined;
      if (reason !== before) onMistake({ reason, consequence: 'the previous configuration stays in force' });
    });
    return done;
  }
}
