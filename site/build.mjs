// `npm run site [-- BASE]` makes a web site of docs/ in build/site/. BASE is the path under which it will be served, such as /timbala/.
import { join, posix } from 'node:path';
import { build } from 'vitepress';
import { root } from '../scripts/runtime.mjs';
import { builtProblems } from './built-links.mjs';
import { layOutPages } from './pages.mjs';

const base = posix.join('/', process.argv[2] ?? '', '/');
const outDir = join(root, 'build', 'site');

layOutPages();
await build(join(root, 'site'), { base, outDir });
const problems = [...builtProblems(outDir, base)];
for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exit(1);
console.log(`The site is in ${outDir}, without a dead link.`);
