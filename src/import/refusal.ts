// The error of an import that must not go on. Its lines say what to do, which is more than to run the command again.
import { TimbalaError } from '../base/index.ts';

export class ImportRefusal extends TimbalaError {
  constructor(lines: readonly string[]) {
    super('IMPORT_REFUSED', lines.join('\n'));
  }
}
