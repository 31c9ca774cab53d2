// Counts the damaged places of a source, so that an import can go on and name them at its end.
import { TimbalaError } from '../base/index.ts';

export class Damage {
  count = 0;
  /** Description of the first one. */
  first = '';

  add(description: string): void {
    if (this.count++ === 0) this.first = description;
  }
}

/**
 * The message of an error that bad input has caused. Throws any other error again: it is a fault of the program, or a
 * bucket that does not answer.
 */
export function inputProblem(error: unknown): string {
  if (error instanceof TimbalaError && !error.code.startsWith('OBJECTS_')) return error.message;
  throw error;
}
