// Checks of this repository's own rules, which no linter has: which module may import which (docs/architecture.md shows the same
// table), no circles of imports, unique names of types, lengths of files and lines, calls that only one module may use, one
// declaration for each name, and a first comment in every file.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, normalize, relative } from 'node:path';
import { catchProblems } from './catches.mjs';
import { declarationProblems } from './declarations.mjs';
import { floorProblems } from './floor.mjs';
import { linkProblems } from './links.mjs';
import { root } from './runtime.mjs';
import { wordProblems } from './words.mjs';

const all = [
  'base',
  'ports',
  'model',
  'wasm',
  'wire',
  'storage',
  'promql',
  'documents',
  'limits',
  'relabel',
  'targets',
  'rules',
  'scrape',
  'forward',
  'scheduler',
  'cluster',
  'backup',
  'distributed',
  'api',
  'access',
  'usage',
  'client',
  'import',
  'proof',
  'export',
  'node',
  'server',
  'cli',
];
const except = (...names) => all.filter((name) => !names.includes(name));
const manual = 'docs/architecture.md';

/** What each module may import: anything from `modules`, only types from `types`, and the single `files`. */
export const importTable = {
  base: { modules: [], types: [] },
  ports: { modules: ['base'], types: [] },
  model: { modules: ['base'], types: [] },
  wasm: { modules: ['base'], types: [] },
  wire: { modules: ['base', 'model', 'wasm'], types: [] },
  storage: { modules: ['base', 'ports', 'model', 'wasm'], types: ['limits'] },
  promql: { modules: ['base', 'model'], types: [] },
  documents: { modules: ['base', 'model', 'promql'], types: [] },
  limits: { modules: ['base', 'model', 'promql', 'documents'], types: [] },
  relabel: { modules: ['base', 'model', 'documents'], types: ['ports'] },
  targets: { modules: ['base', 'ports', 'model', 'documents'], types: [] },
  rules: { modules: ['base', 'ports', 'model', 'promql', 'documents', 'relabel', 'targets'], types: ['api'] },
  scrape: {
    modules: ['base', 'ports', 'model', 'wasm', 'wire', 'promql', 'documents', 'relabel', 'targets'],
    types: ['api'],
  },
  forward: { modules: ['base', 'ports', 'model', 'wire', 'documents', 'relabel', 'targets'], types: ['wasm'] },
  scheduler: { modules: ['base'], types: ['ports'] },
  cluster: { modules: ['base', 'ports', 'model', 'wire', 'documents'], types: ['promql'] },
  backup: { modules: ['base', 'ports', 'model', 'storage'], types: ['wasm'] },
  distributed: { modules: ['base', 'ports', 'model', 'storage', 'promql'], types: ['cluster'] },
  api: { modules: ['base', 'ports', 'model', 'wire', 'documents', 'export'], types: ['promql', 'storage'] },
  access: { modules: ['base', 'model', 'documents', 'limits', 'targets', 'api'], types: ['ports'] },
  usage: { modules: ['base', 'model', 'storage', 'promql', 'cluster'], types: ['ports', 'api'] },
  client: { modules: ['base', 'ports', 'model', 'wire', 'backup', 'access', 'export', 'node'], types: [] },
  import: {
    modules: ['base', 'model', 'wasm', 'wire', 'storage', 'promql', 'documents', 'limits', 'backup', 'client'],
    types: ['ports'],
  },
  proof: { modules: ['base', 'ports', 'model', 'promql', 'client'], types: [] },
  export: { modules: ['base', 'model', 'wire'], types: ['ports'] },
  node: { modules: ['base', 'ports'], types: [], files: ['src/wire/grpc.ts'] },
  server: { modules: except('client', 'import', 'proof', 'node', 'cli', 'server'), types: [] },
  cli: {
    modules: [
      'base',
      'ports',
      'model',
      'wasm',
      'promql',
      'documents',
      'limits',
      'rules',
      'forward',
      'backup',
      'access',
      'client',
      'import',
      'proof',
      'export',
      'node',
      'server',
    ],
    types: [],
    // A worker must not load the rest of the server, and a node must not load the client for its help.
    files: ['src/server/roles.ts', 'src/client/variables.ts'],
  },
  sim: { modules: except('client', 'proof', 'node', 'cli'), types: [] },
  ui: {
    modules: [],
    types: [],
    files: [
      'src/base/word-search.ts',
      'src/wire/csv-cells.ts',
      'src/api/status-pages.ts',
      'src/api/rule-pages.ts',
      'src/api/target-pages.ts',
      'src/api/problem-pages.ts',
      'src/api/settings-pages.ts',
    ],
  },
};

const linesMax = 600;
const testLinesMax = 1000;
const lineLengthMax = 140;

const bannedOutside = [
  {
    pattern: /\bDate\.now\(|\bnew Date\(\)|\bperformance\.now\(/,
    modules: ['node'],
    what: 'wall or process time (use the Clock port)',
  },
  { pattern: /\bset(?:Timeout|Interval|Immediate)\(/, modules: ['node'], what: 'a timer (use the Clock port)' },
  { pattern: /\bMath\.random\(/, modules: ['node'], what: 'unseeded randomness (use the Random port)' },
  {
    pattern: /from 'node:(?:fs|net|http|https|dgram|worker_threads|crypto|child_process|os)/,
    modules: ['node'],
    what: 'the operating system (use a port)',
  },
];

function sourceFiles() {
  const listed = spawnSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
    encoding: 'utf8',
  });
  return [...new Set(listed.stdout.split('\n'))]
    .filter((file) => existsSync(join(root, file)) && /^(?:src|ui|sim|test|bench|demo|kernels)\/.*\.tsx?$/.test(file))
    .sort();
}

const moduleOf = (file) => (file.startsWith('src/') ? file.split('/')[1] : file.split('/')[0]);

function* importProblems(file, module, text) {
  const allowed = importTable[module];
  if (!allowed) return;
  for (const match of text.matchAll(/^(?:import|export)\s+(type\s+)?[^;]*?from\s+'(\.[^']+)'/gms)) {
    const target = normalize(join(dirname(file), match[2]));
    const targetModule = moduleOf(target);
    if (targetModule === module || allowed.files?.includes(target)) continue;
    const where = `${file}: imports ${target}`;
    const typesOnly = Boolean(match[1]) && allowed.types.includes(targetModule);
    if (!allowed.modules.includes(targetModule) && !typesOnly) {
      yield `TIDY_IMPORT: ${where}; ${module} may import ${allowed.modules.join(', ') || 'no other module'}`;
    } else if (!target.endsWith('/index.ts') && target.split('/').length > 2) {
      yield `TIDY_DOOR: ${where}; other modules import only src/${targetModule}/index.ts`;
    }
  }
}

const featureFile = /^src\/server\/(scrape|rules|backups|bucket|limits|operator|otlp|forward|usage|query-log)\/(.*)/;
const featureBlind = /^src\/server\/(?:status\/reporter\.ts|routes\.ts|config-files\/|cluster\/member\.ts)/;

/** A feature joins the node through the two lists (src/server/common/feature.ts). Code that serves all features must know none of them. */
export function* featureProblems(file, text) {
  for (const [, path] of text.matchAll(/(?:from |import\()'(\.[^']+)'/g)) {
    const target = normalize(join(dirname(file), path));
    const [, feature, name] = featureFile.exec(target) ?? [];
    if (!feature || feature === featureFile.exec(file)?.[1]) continue;
    const isDoor =
      ['index.ts', 'section.ts'].includes(name) || (file === 'src/server/roles.ts' && name.endsWith('-role.ts'));
    if (featureBlind.test(file))
      yield `TIDY_FEATURE: ${file}: imports ${target}; use a member of NodeFeature or FileSection`;
    else if (!isDoor) yield `TIDY_FEATURE: ${file}: imports ${target}; others import only its index.ts and section.ts`;
  }
}

/** The root of src/server puts the node together, so nothing below it may depend on it. */
export function* upwardProblems(file, text) {
  if (!/^src\/server\/.*\//.test(file)) return;
  for (const [, path] of text.matchAll(anyImport)) {
    const target = normalize(join(dirname(file), path));
    if (dirname(target) === 'src/server')
      yield `TIDY_UPWARD: ${file}: imports ${target}; take what it needs as an argument, or move that to src/server/common/`;
  }
}

const isTestFile = (file) => file.endsWith('.test.ts') || moduleOf(file) === 'test';

function* fileProblems(file) {
  const text = readFileSync(join(root, file), 'utf8');
  const module = moduleOf(file);
  const isTest = isTestFile(file);
  const lines = text.split('\n');
  const limit = isTest ? testLinesMax : linesMax;
  if (lines.length > limit) yield `TIDY_LENGTH: ${file}: ${lines.length} lines, at most ${limit}`;
  for (const [index, line] of lines.entries()) {
    if (line.length > lineLengthMax) yield `TIDY_LINE: ${file}:${index + 1}: ${line.length} characters`;
  }
  if (!isTest && !file.endsWith('/index.ts') && !/^(?:\/\/|\/\*\*)/.test(text)) {
    yield `TIDY_HEADER: ${file}: begins without a comment that says what it is for`;
  }
  yield* declarationProblems(file, text);
  if (!isTest) yield* importProblems(file, module, text);
  if (file.startsWith('src/') && !isTest) {
    yield* catchProblems(file, lines);
    yield* featureProblems(file, text);
    yield* upwardProblems(file, text);
    for (const { pattern, modules, what } of bannedOutside) {
      if (modules.includes(module)) continue;
      const at = lines.findIndex((line) => pattern.test(line.replace(/\/\/.*$/, '')));
      if (at >= 0) yield `TIDY_BANNED: ${file}:${at + 1}: ${what}`;
    }
  }
}

const anyImport = /(?:^(?:import|export)\s[^;]*?from |\bimport\()'(\.[^']+)'/gm;

/** Also those of types and `import()`. */
export const importsOf = (file) =>
  Array.from(readFileSync(join(root, file), 'utf8').matchAll(anyImport), ([, path]) =>
    normalize(join(dirname(file), file.startsWith('kernels/') ? `${path}.ts` : path)),
  );

/** Circles in a graph, at least one for each group of places that form one. */
function circlesOf(graph) {
  const circles = [];
  const done = new Set();
  const way = [];
  const visit = (place) => {
    const at = way.indexOf(place);
    if (at >= 0) circles.push([...way.slice(at), place].join(' → '));
    if (at >= 0 || done.has(place)) return;
    way.push(place);
    for (const next of graph.get(place) ?? []) visit(next);
    way.pop();
    done.add(place);
  };
  for (const place of graph.keys()) visit(place);
  return circles;
}

/**
 * Circles of folders, imports of types included. Imports between a folder and its own subfolders do not count: some files beside
 * subfolders are shared by them, others put them together.
 */
function folderCircles(imports) {
  const graph = new Map();
  for (const [file, all] of imports) {
    const folder = dirname(file);
    const others = graph.getOrInsert(folder, new Set());
    for (const target of all) {
      const other = dirname(target);
      const isWithin = `${other}/`.startsWith(`${folder}/`) || `${folder}/`.startsWith(`${other}/`);
      if (!isWithin) others.add(other);
    }
  }
  return circlesOf(graph);
}

/** The table in docs/architecture.md must equal `importTable`. */
function* tableProblems() {
  const shown = new Map(
    Array.from(
      readFileSync(join(root, manual), 'utf8').matchAll(/^\| `(?:src\/)?(\w+)\/?` \|.*\| ([^|]+?) +\|$/gm),
      ([, module, text]) => [module, text],
    ),
  );
  for (const [module, { modules, types, files = [] }] of Object.entries(importTable)) {
    const missing = all.filter((name) => name !== module && !modules.includes(name));
    const names = missing.length < modules.length ? `all but ${missing.join(', ')}` : [...modules, ...files].join(', ');
    const expected = (names || 'nothing') + (types.length > 0 ? `; types of ${types.join(', ')}` : '');
    if (shown.get(module) !== expected) {
      yield `TIDY_TABLE: ${manual}: ${module} may import "${expected}", and the table says "${shown.get(module)}"`;
    }
  }
}

/** Exported names of types must be unique. */
function* nameProblems(files) {
  const declaredIn = new Map();
  for (const file of files) {
    for (const [, name] of readFileSync(join(root, file), 'utf8').matchAll(
      /^export (?:abstract )?(?:interface|type|class) (\w+)/gm,
    )) {
      const other = declaredIn.get(name);
      if (other) yield `TIDY_NAME: ${file}: the type ${name} is also declared in ${other}`;
      else declaredIn.set(name, file);
    }
  }
}

/** All problems, one line of text each. */
export function tidy() {
  const files = sourceFiles();
  const own = files.filter((file) => /^(?:src|ui|sim|bench|kernels)\//.test(file) && !isTestFile(file));
  const imports = new Map(own.map((file) => [file, importsOf(file)]));
  return [
    ...files.flatMap((file) => [...fileProblems(file)]),
    ...circlesOf(imports).map((circle) => `TIDY_CIRCLE: files import each other: ${circle}`),
    ...folderCircles(imports).map((circle) => `TIDY_CIRCLE: folders import each other: ${circle}`),
    ...tableProblems(),
    ...floorProblems(files),
    ...nameProblems(files.filter((file) => file.startsWith('src/'))),
    ...linkProblems(files),
    ...wordProblems(),
  ];
}

if (process.argv[1] && relative(process.argv[1], join(root, 'scripts', 'tidy.mjs')) === '') {
  for (const problem of tidy()) console.error(problem);
}
