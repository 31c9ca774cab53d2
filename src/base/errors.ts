// Errors for users. The message begins with a stable code, which can be searched in logs and HTTP answers. Then it says
// what went wrong and where, what follows from it, and what to do.
import type { ErrorCode, SystemCode } from './error-codes.ts';

/**
 * An error with a stable code in capital letters. `message` has the form `CODE: what, where; consequence or remedy`.
 */
export class TimbalaError extends Error {
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string, options?: { cause?: unknown }) {
    super(`${code}: ${message}`, options);
    this.name = 'TimbalaError';
    this.code = code;
  }
}

/**
 * Whether an error has one of these codes. Works across threads, because a structured clone keeps the code but not the class.
 */
export function hasCode(error: unknown, ...codes: readonly (ErrorCode | SystemCode)[]): boolean {
  return typeof error === 'object' && error !== null && 'code' in error && codes.includes(error.code as ErrorCode);
}

/** The node is stopping, or a thread has died and its owner has logged that. So work that it interrupts needs no warning. */
export const isInterruption = (error: unknown): boolean => hasCode(error, 'RPC_CLOSED', 'STORAGE_CLOSED');

/** The text of anything that was thrown. */
export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The same without the code, for a message that has a code of its own. */
export const errorText = (error: unknown): string => errorMessage(error).replace(/^[A-Z_]+: /, '');

/** A code that another thread or node has sent, which may run a later version. */
export const receivedCode = (text: string): ErrorCode => text as ErrorCode;

/** INTERNAL if the error has no code. */
export const codeOf = (error: unknown): ErrorCode =>
  error instanceof Error && 'code' in error ? receivedCode(String(error.code)) : 'INTERNAL';
