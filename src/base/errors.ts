// Errors for users. The message begins with a stable code, which can be searched in logs and HTTP answers. Then it says
// what went wrong and where, what follows from it, and what to do. An error keeps these as fields, also across threads, so code that
// passes it on in other words never edits a message.
import type { ErrorCode, SystemCode } from './error-codes.ts';

/** Only what a caller replaces or leaves out needs a field of its own. The rest may be part of `what`. */
export interface ErrorFields {
  /** The file, line or address that the error is about. */
  readonly place?: string | undefined;
  readonly what: string;
  readonly consequence?: string | undefined;
  readonly remedy?: string | undefined;
  /** The code of the error that this one stands for, if a caller in another thread or node decides by it. It is not part of the text. */
  readonly causeCode?: ErrorCode | undefined;
}

/** The consequence of a write that is refused as a whole. */
export const nothingStored = 'nothing was stored';

/** The text has the form `place: what; consequence, remedy`. */
export function composeText({ place, what, consequence, remedy }: ErrorFields): string {
  const rest = [consequence, remedy].filter(Boolean).join(', ');
  return `${place ? `${place}: ` : ''}${what}${rest && `; ${rest}`}`;
}

/** An error with a stable code in capital letters. Its `message` is the code, a colon, and the text of its fields. */
export class TimbalaError extends Error {
  readonly code: ErrorCode;
  readonly #fields: ErrorFields;

  constructor(code: ErrorCode, what: string | ErrorFields, options?: { cause?: unknown }) {
    const fields = typeof what === 'string' ? { what } : what;
    super(`${code}: ${composeText(fields)}`, options);
    this.name = 'TimbalaError';
    this.code = code;
    this.#fields = fields;
  }

  /** The log prints every property of an error, and this one would repeat the message. */
  get fields(): ErrorFields {
    return this.#fields;
  }
}

/** If `using` fails to close something during another error, it throws both in one that has no code. The earlier one says what happened. */
const firstError = (error: unknown): unknown =>
  error instanceof SuppressedError ? firstError(error.suppressed) : error;

/**
 * Whether an error has one of these codes. Works across threads, because a structured clone keeps the code but not the class.
 */
export function hasCode(thrown: unknown, ...codes: readonly (ErrorCode | SystemCode)[]): boolean {
  const error = firstError(thrown);
  return typeof error === 'object' && error !== null && 'code' in error && codes.includes(error.code as ErrorCode);
}

/** The node is stopping, or a thread has died and its owner has logged that. So work that it interrupts needs no warning. */
export const isInterruption = (error: unknown): boolean => hasCode(error, 'RPC_CLOSED', 'STORAGE_CLOSED');

/** The text of anything that was thrown. */
export function errorMessage(thrown: unknown): string {
  const error = firstError(thrown);
  return error instanceof Error ? error.message : String(error);
}

/** The fields of anything that was thrown. Node's errors have only a message, which often begins with their code. */
export function errorFields(thrown: unknown): ErrorFields {
  const error = firstError(thrown);
  if (error instanceof TimbalaError) return error.fields;
  const message = errorMessage(error);
  const prefix = `${codeOf(error)}: `;
  return { what: message.startsWith(prefix) ? message.slice(prefix.length) : message };
}

/** The text without the code, for a message that has a code of its own. */
export const errorText = (error: unknown): string => composeText(errorFields(error));

/** The text for a message that will have one of these codes. Any other code says more, so it stays in the text. */
export const textUnder = (error: unknown, ...codes: readonly ErrorCode[]): string =>
  hasCode(error, ...codes) ? errorText(error) : errorMessage(error);

/** A code that another thread or node has sent, which may run a later version. */
export const receivedCode = (text: string): ErrorCode => text as ErrorCode;

/** INTERNAL if the error has no code. */
export function codeOf(thrown: unknown): ErrorCode {
  const error = firstError(thrown);
  return error instanceof Error && 'code' in error ? receivedCode(String(error.code)) : 'INTERNAL';
}
