// Compiles the kernels that its arguments name. All share one process, because most of the compiler's time goes into its own warm-up.
// If KERNEL_CACHE names a directory, a kernel is compiled only once for all checkouts that have the same sources and compiler.
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { kernelFile, kernelFlags } from './build-kernels.mjs';
import { root } from './runtime.mjs';

const commonFlags = [
  '--runtime stub --optimizeLevel 3 --noAssert --converge --importMemory',
  '--enable simd --enable bulk-memory --enable sign-extension --enable nontrapping-f2i',
  // Keeps the names of functions, for profiles and stack traces.
  '--debug',
  // No static abort strings: a kernel's memory holds nothing but what it laid out itself.
  '--use abort=',
].join(' ');

async function compile(name, flags) {
  const asc = await import('assemblyscript/asc');
  const source = join('kernels', name, 'index.ts');
  const { error, stderr } = await asc.main([
    source,
    '--baseDir',
    root,
    '--outFile',
    kernelFile(name),
    ...flags.split(' '),
  ]);
  // The compiler says this if its last round of optimising has made the code a little larger. Nobody can act on it.
  process.stderr.write(String(stderr).replace(/^Last converge was suboptimal\.\r?\n/m, ''));
  if (error) throw new Error(`KERNEL_BUILD_FAILED: kernels/${name}: ${error.message}`);
}

function hashOf(name, flags) {
  const hash = createHash('sha256').update(flags);
  hash.update(readFileSync(fileURLToPath(import.meta.resolve('assemblyscript/package.json'))));
  for (const folder of ['common', name]) {
    const directory = join(root, 'kernels', folder);
    const files = readdirSync(directory, { recursive: true }).filter((path) => path.endsWith('.ts'));
    for (const path of files.sort()) hash.update(`${path}\0${readFileSync(join(directory, path))}\0`);
  }
  return hash.digest('hex').slice(0, 16);
}

const cache = process.env.KERNEL_CACHE;
for (const name of process.argv.slice(2)) {
  const flags = `${commonFlags} ${kernelFlags[name]}`;
  const cached = cache && join(cache, `${name}-${hashOf(name, flags)}.wasm`);
  if (cached && existsSync(cached)) {
    copyFileSync(cached, kernelFile(name));
    continue;
  }
  // On stderr, because the command that follows may write data to stdout.
  console.error(`Building build/kernels/${name}.wasm from kernels/${name}/`);
  await compile(name, flags);
  if (!cached) continue;
  mkdirSync(cache, { recursive: true });
  copyFileSync(kernelFile(name), `${cached}.${process.pid}`);
  renameSync(`${cached}.${process.pid}`, cached);
}
