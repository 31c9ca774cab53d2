// The pages of the manual, for the site and for the copy that a node serves. The documents are written to be read in the repository, so
// their links also lead to folders, and to files outside docs/. A folder becomes a list of its files, and a linked file joins the manual.
// Paths are those of the repository, with slashes; a "place" is the path of the same thing in the manual.
import fs from 'node:fs';
import { join, posix } from 'node:path';
import { root } from './runtime.mjs';

const firstPage = 'docs/README.md';

/** Code, which is left as it is, or the target of a link within the repository. */
const codeOrLink = /^```[^]*?^```|`[^`\n]*`|\]\((?![a-z]+:|#)([^)\s#]+)/gm;

export const isFolder = (path) => fs.statSync(join(root, path)).isDirectory();
export const isPage = (path) => path.endsWith('.md') || isFolder(path);
export const filesOf = (folder) =>
  fs
    .readdirSync(join(root, folder))
    .sort()
    .map((name) => posix.join(folder, name));

function textOf(path) {
  if (!isFolder(path)) return fs.readFileSync(join(root, path), 'utf8');
  if (fs.existsSync(join(root, path, 'README.md'))) return textOf(`${path}/README.md`);
  const items = filesOf(path).map((file) => `- [${titleOf(file)}](${posix.basename(file)})\n`);
  return `# ${titleOf(path)}\n\n${items.join('')}`;
}

export function titleOf(path) {
  const name = posix.basename(path);
  if (isFolder(path)) return name[0].toUpperCase() + name.slice(1);
  return (path.endsWith('.md') && /^# (.*)/m.exec(textOf(path))?.[1].replaceAll('`', '')) || name;
}

/** As GitHub makes it of the text of a heading. */
export const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');

/** Undefined if there is no such file. `npm run check` reports that; a wrong link must not cost a node its interface. */
function follow(from, target) {
  const path = posix.join(isFolder(from) ? from : posix.dirname(from), decodeURI(target)).replace(/\/$/, '');
  return !path.startsWith('..') && fs.existsSync(join(root, path)) ? path : undefined;
}

/** Each file with its place and its content: Markdown whose links lead to places if it is a page, and otherwise bytes. */
export function* manualFiles(placeOf) {
  const all = fs
    .readdirSync(join(root, 'docs'), { recursive: true })
    .map((path) => `docs/${path.replaceAll('\\', '/')}`);
  // The loop also visits what it adds.
  const paths = new Set([...all.filter((path) => path.endsWith('.md')).sort(), 'CHANGELOG.md']);
  for (const path of paths) {
    const place = placeOf(path);
    if (!isPage(path)) {
      yield { path, place, content: fs.readFileSync(join(root, path)) };
      continue;
    }
    const text = textOf(path).replace(codeOrLink, (found, target) => {
      const linked = target && follow(path, target);
      if (!linked) return found;
      paths.add(linked);
      return `](./${posix.relative(posix.dirname(place), placeOf(linked))}`;
    });
    yield { path, place, content: text.replace(/ ?<!-- .*? -->/g, '') };
  }
}

/** A chapter for each section of the first page, with the pages in the order of its links. */
export function chapters() {
  const [, ...sections] = textOf(firstPage).split(/^## /m);
  const listed = new Set();
  return sections.map((section) => {
    const linked = [...section.matchAll(codeOrLink)].flatMap(
      ([, target]) => (target && follow(firstPage, target)) ?? [],
    );
    const paths = linked.filter((path) => isPage(path) && !listed.has(path) && listed.add(path));
    return { title: section.split('\n')[0], paths };
  });
}
