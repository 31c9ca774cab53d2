// What the asking and the answering side of a connection share: the queue of messages, the receive window, limits and counters.
import { errorMessage, errorText, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { PeerFailure } from '../../wire/index.ts';
import type { ClassLimits, ConnectionClass } from './classes.ts';
import type { PeerCounters } from './counters.ts';
import type { ReceiveWindow } from './inbox.ts';
import type { Outbox } from './outbox.ts';

export interface Traffic {
  readonly connectionClass: ConnectionClass;
  readonly limits: ClassLimits;
  readonly counters: PeerCounters;
  readonly outbox: Outbox;
  readonly window: ReceiveWindow;
  /** Writes a frame that needs no credit. The stream owns its buffer from then on. */
  readonly write: (frame: Uint8Array<ArrayBuffer>) => void;
}

/** Answers up to this size are sent at once and need no credit. Their number is limited by that of the requests. */
const smallAnswerBytes = 4_096;

export const isSmall = (hasSamples: boolean, body: Uint8Array): boolean =>
  !hasSamples && body.length <= smallAnswerBytes;

/** The form in which an error is sent to the other node. */
export function failureOf(error: unknown): PeerFailure {
  if (!(error instanceof TimbalaError)) return { code: 'PEER_FAILED', text: errorMessage(error) };
  return { code: error.code, text: errorText(error) };
}

export function asTimbalaError(error: unknown): TimbalaError {
  reportIfBug(error);
  if (error instanceof TimbalaError) return error;
  return new TimbalaError('PEER_FAILED', errorMessage(error), { cause: error });
}
