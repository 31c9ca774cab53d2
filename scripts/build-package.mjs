// Copies the bundle of the checkout to dist/, the program of the npm package and of the image. A checkout never runs dist/. Runs from
// npm's `prepare`, which npm also calls when it installs from git (`prepack` it would not).
import { cpSync, existsSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { buildProgram } from './build-program.mjs';
import { root } from './runtime.mjs';

const isPacking = process.env.npm_command === 'pack' || process.env.npm_command === 'publish';

if (isPacking && !existsSync(join(root, 'build', 'ui', 'index.html'))) {
  console.error('PACKAGE_NO_INTERFACE: build/ui/ is missing, so the package would have no web interface; run `npm ci`');
  process.exit(1);
}
rmSync(join(root, 'dist'), { recursive: true, force: true });
const program = buildProgram();
if (program) {
  cpSync(program, join(root, 'dist', 'cli'), { recursive: true, filter: (path) => basename(path) !== 'compile-cache' });
} else if (isPacking) {
  console.error('PACKAGE_NO_PROGRAM: src/ was not bundled, so the package would have no program; see the error above');
  process.exit(1);
}
