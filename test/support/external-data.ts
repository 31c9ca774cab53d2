// The data of other projects, which is not in this repository. Tests and benchmarks find it only through TIMBALA_TEST_DATA.
// docs/contributing.md says how to fill that directory.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

export interface ExternalData {
  /** False if the data is there, and otherwise the reason to skip a test. */
  readonly skip: string | false;
  /** The absolute path of the data, or of a file in it. Throws TEST_DATA_MISSING. */
  path(...names: string[]): string;
}

/** `name` is a file or folder in `directory`. A relative `directory` begins at the root of the repository. */
export function externalData(name: string, directory = process.env['TIMBALA_TEST_DATA']): ExternalData {
  const path = directory && resolve(import.meta.dirname, '../..', directory, name);
  if (path && existsSync(path)) return { skip: false, path: (...names) => resolve(path, ...names) };
  const cause = path ? `TIMBALA_TEST_DATA lacks ${path}` : `${name} is missing, because TIMBALA_TEST_DATA is not set`;
  const message = `${cause}; see docs/contributing.md#data-of-other-projects`;
  return {
    skip: `SKIPPED, NOT PROVED: ${message}`,
    path() {
      throw new Error(`TEST_DATA_MISSING: ${message}`);
    },
  };
}
