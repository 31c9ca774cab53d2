// How long work shows how far it has come.

export interface ProgressState {
  /** The finished fraction, from 0 to 1. Undefined if it is unknown. */
  readonly fraction: number | undefined;
  readonly samplesCount?: number;
  /** Description of the finished part, such as "2 of 9 blocks". */
  readonly what?: string;
}

export interface ProgressDisplay {
  /** May be called often. Most calls print nothing. */
  show(state: ProgressState): void;
  /** Removes what is shown, so that other text can follow. */
  end(): void;
}
