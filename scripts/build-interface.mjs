// Bundles the web interface (ui/) to build/ui if its sources are newer: what browsers load, each file with its gzip beside it,
// pages.json, the paths of its pages, and the manual. Runs from npm's `prepare` and from the launchers, as the kernels' build does.
// A node works without the interface, so a missing bundler is told and stops nothing but the making of a package.
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, parse, relative, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { licences } from './licences.mjs';
import { root } from './runtime.mjs';

const sources = join(root, 'ui');
const output = join(root, 'build', 'ui');
/** Browsers of the last two or three years; `light-dark()` and `AbortSignal.any` ask for no less. */
const target = ['chrome123', 'edge123', 'firefox124', 'safari17.5'];
const hashed = '[name]-[hash]';
const common = { absWorkingDir: root, bundle: true, minify: true, target, metafile: true, logLevel: 'warning' };

/** Files and folders: a folder is newer when something in it has gone. */
const entriesOf = (folder) =>
  (existsSync(folder) ? ['', ...readdirSync(folder, { recursive: true })] : [])
    .filter((path) => !path.split(sep).includes('node_modules'))
    .map((path) => join(folder, path));

function isStale() {
  const built = join(output, 'index.html');
  if (!existsSync(built)) return true;
  const shared = ['wire/csv-cells.ts', 'wire/series-text.ts', 'base/word-search.ts'].map((file) =>
    join(root, 'src', file),
  );
  const scripts = ['build-interface', 'build-manual', 'manual-pages'].map((name) => `scripts/${name}.mjs`);
  const others = [...scripts, 'package-lock.json', 'CHANGELOG.md', 'SECURITY.md'].map((file) => join(root, file));
  const builtMs = statSync(built).mtimeMs;
  const inputs = [...entriesOf(sources), ...entriesOf(join(root, 'docs')), ...shared, ...others];
  return inputs.some((file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs > builtMs);
}

const isLoadedLater = (path) => /^pages.(?!query\W)|\b(?:heatmap|steps|way)\.css$/.test(path);

/** A sheet of the styles whose paths below ui/ are wanted. Those of the frame come first. */
function styleSource(isWanted) {
  const sheets = entriesOf(sources).filter((file) => file.endsWith('.css') && basename(file) !== 'manual.css');
  const files = sheets.filter((file) => isWanted(relative(sources, file)));
  const order = (file) => `${file.includes(`${sep}frame${sep}`) ? 0 : 1}${file}`;
  const paths = files.sort((a, b) => (order(a) < order(b) ? -1 : 1)).map((file) => relative(sources, file));
  const contents = paths.map((path) => `@import ${JSON.stringify(`./${path.replaceAll(sep, '/')}`)};`).join('\n');
  return { contents, resolveDir: sources, sourcefile: 'style.css', loader: 'css' };
}

function outputOf({ outputs }, source) {
  const file = Object.keys(outputs).find((each) => outputs[each].entryPoint === source);
  if (file === undefined) throw new Error(`the bundler made nothing of ${source}`);
  return file;
}

/** These files and all that they need at once. The browser would else find out file by file. */
function importedBy({ outputs }, files) {
  const found = new Set(files);
  for (const file of found) {
    for (const { path, kind } of outputs[file]?.imports ?? []) if (kind === 'import-statement') found.add(path);
  }
  return found;
}

function bundle(esbuild, directory) {
  // This bundle repeats the styles of the parts, which must come after those of pages.
  const later = esbuild.buildSync({ ...common, stdin: styleSource((path) => !path.startsWith('frame')), write: false });
  const script = esbuild.buildSync({
    ...common,
    entryPoints: [join(sources, 'main.tsx')],
    outdir: join(directory, 'assets'),
    format: 'esm',
    splitting: true,
    entryNames: hashed,
    chunkNames: hashed,
    tsconfig: join(sources, 'tsconfig.json'),
    define: { 'process.env.NODE_ENV': '"production"', laterStyles: JSON.stringify(later.outputFiles[0].text) },
  });
  const style = esbuild.buildSync({
    ...common,
    stdin: styleSource((path) => !isLoadedLater(path)),
    outdir: join(directory, 'assets'),
    entryNames: 'style-[hash]',
  });
  const main = outputOf(script.metafile, 'ui/main.tsx');
  const startPage = outputOf(script.metafile, 'ui/pages/query/index.tsx');
  const preloads = [...importedBy(script.metafile, [main, startPage])].filter((file) => file !== main);
  const links = preloads.map((file) => `<link rel="modulepreload" href="assets/${basename(file)}" />\n    `);
  const page = readFileSync(join(sources, 'index.html'), 'utf8')
    .replace('<script', `${links.join('')}<script`)
    .replace('main.js', basename(main))
    .replace('style.css', basename(outputOf(style.metafile, 'ui/style.css')));
  writeFileSync(join(directory, 'index.html'), page);
  writeFileSync(join(directory, 'assets', 'licences.txt'), licences(script.metafile));
  // A page is a file or a folder, and its name is its path.
  const pages = readdirSync(join(sources, 'pages')).map((entry) => parse(entry).name);
  writeFileSync(join(directory, 'pages.json'), JSON.stringify([...new Set(pages)].sort()));
}

/** Returns the names of the files. They share nothing with the other pages, whose first load would be cut into more pieces. */
function bundleForManual(esbuild, directory) {
  const entryPoints = ['ui/manual/manual.tsx', 'ui/manual/manual.css'];
  const outdir = join(directory, 'assets');
  const { metafile } = esbuild.buildSync({ ...common, entryPoints, outdir, format: 'esm', entryNames: hashed });
  const [script, style] = entryPoints.map((source) => basename(outputOf(metafile, source)));
  return { script, style };
}

function compress(directory) {
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = join(entry.parentPath, entry.name);
    // A lower `memLevel` makes shorter blocks, whose codes fit the different libraries in a bundle better.
    writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 9, memLevel: 6 }));
  }
}

/** Others may start at the same moment: each builds in a folder of its own, and the last one stays. */
function replaceOutput(directory) {
  try {
    rmSync(output, { recursive: true, force: true });
    // Made for this user alone; an image runs under another one.
    chmodSync(directory, 0o755);
    renameSync(directory, output);
  } catch (error) {
    rmSync(directory, { recursive: true, force: true });
    if (!existsSync(join(output, 'index.html'))) throw error;
  }
}

/** Where the interface can't be built, stderr says why, and an older one stays. */
export async function buildInterface() {
  if (!isStale()) return;
  console.error('Building build/ui/, the web interface, from ui/ and docs/');
  mkdirSync(join(root, 'build'), { recursive: true });
  const directory = mkdtempSync(join(root, 'build', 'ui-'));
  try {
    const esbuild = await import('esbuild');
    bundle(esbuild, directory);
    const manualAssets = bundleForManual(esbuild, directory);
    compress(directory);
    (await import('./build-manual.mjs')).buildManual(directory, manualAssets);
    replaceOutput(directory);
  } catch (error) {
    rmSync(directory, { recursive: true, force: true });
    const reason = error instanceof Error ? error.message.split('\n')[0] : String(error);
    const remedy = 'The node works without its web interface; run `npm ci` to get it';
    console.error(`INTERFACE_NOT_BUILT: ${reason}. ${remedy}`);
  }
}

if (process.argv[1] && import.meta.url === pathToFileURL(process.argv[1]).href) await buildInterface();
