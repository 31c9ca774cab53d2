// Links in the documents, and mentions of documents in the sources: each file and each `#heading` must exist.
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize, sep } from 'node:path';
import { anchorOf } from './manual-pages.mjs';
import { root } from './runtime.mjs';

/** The pages at the root and below docs/, by paths with slashes. */
export const documents = () => [
  'README.md',
  'CHANGELOG.md',
  'SECURITY.md',
  ...globSync('docs/**/*.md', { cwd: root }).map((file) => file.split(sep).join('/')),
];

/** The text with empty lines in place of code blocks, so that the numbers of lines stay. */
export const withoutBlocks = (text) => text.replace(/^```[^]*?^```/gm, (block) => block.replace(/[^\n]/g, ''));

/** A second heading of the same text gets `-1`. */
function anchorsOf(text) {
  const anchors = new Set();
  for (const [, heading = ''] of withoutBlocks(text).matchAll(/^#+ (.*)$/gm)) {
    const anchor = anchorOf(heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1'));
    let unique = anchor;
    for (let count = 1; anchors.has(unique); count++) unique = `${anchor}-${count}`;
    anchors.add(unique);
  }
  return anchors;
}

/** What is wrong with a link from a file, or with a mention of a document in it. */
function fault(from, target) {
  const [path = '', anchor] = target.split('#');
  const file = path === '' ? from : normalize(join(dirname(from), decodeURI(path)));
  if (!existsSync(join(root, file))) return `${target}: there is no ${file.split(sep).join('/')}`;
  if (anchor === undefined || !file.endsWith('.md')) return undefined;
  return anchorsOf(readFileSync(join(root, file), 'utf8')).has(anchor) ? undefined : `${target}: no such heading`;
}

export function* linkProblems(sourceFiles) {
  for (const file of documents()) {
    const lines = withoutBlocks(readFileSync(join(root, file), 'utf8')).split('\n');
    for (const [index, line] of lines.entries()) {
      for (const [, target = ''] of line.replace(/`[^`]*`/g, '').matchAll(/\]\(([^)\s]+)\)/g)) {
        const problem = /^[a-z]+:/.test(target) ? undefined : fault(file, target);
        if (problem) yield `LINK: ${file}:${index + 1}: ${problem}`;
      }
    }
  }
  for (const file of sourceFiles) {
    for (const [target] of readFileSync(join(root, file), 'utf8').matchAll(
      /(?<![\w/.-])docs\/[\w/-]+\.md(?:#[\w-]+)?/g,
    )) {
      const problem = fault('README.md', target);
      if (problem) yield `LINK: ${file}: ${problem}`;
    }
  }
}
