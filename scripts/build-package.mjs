// Compiles src/ to dist/, the JavaScript of the npm package: Node strips no types from files below node_modules. A checkout
// never runs dist/. Runs from npm's `prepare`, which npm also calls when it installs from git (`prepack` it would not).
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './runtime.mjs';

const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
const isPacking = process.env.npm_command === 'pack' || process.env.npm_command === 'publish';

if (isPacking && !existsSync(join(root, 'build', 'ui', 'index.html'))) {
  console.error('PACKAGE_NO_INTERFACE: build/ui/ is missing, so the package would have no web interface; run `npm ci`');
  process.exit(1);
}
rmSync(join(root, 'dist'), { recursive: true, force: true });
if (existsSync(compiler)) {
  console.error('Building dist/, the JavaScript of the npm package, from src/');
  // Types are checked by `npm run check`.
  const flags = ['-p', join(root, 'tsconfig.package.json'), '--noCheck'];
  const { status } = spawnSync(process.execPath, [compiler, ...flags], { stdio: 'inherit' });
  if (status !== 0) {
    console.error(`PACKAGE_BUILD_FAILED: tsc exited with ${status}; dist/ is incomplete, so do not pack it`);
    process.exit(1);
  }
} else if (isPacking) {
  console.error(
    'PACKAGE_NO_COMPILER: TypeScript is not installed, so the package would have no program. ' +
      'Run `npm ci` without --omit=dev and NODE_ENV=production, then pack again.',
  );
  process.exit(1);
}
