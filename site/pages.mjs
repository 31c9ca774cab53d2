// Lays out the pages of the site for VitePress. The documents are written to be read in the repository, so their links also lead to
// folders, and to files outside docs/. A folder becomes a list of its files, and a file that is linked joins the site, below repository/.
// Paths are those of the repository, with slashes; a "place" is the path of the same thing in the site.
import fs from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { root } from '../scripts/runtime.mjs';

export const pagesFolder = join(root, 'site', 'build', 'pages');
const firstPage = 'docs/README.md';

/** Code, which is left as it is, or the target of a link within the repository. */
const codeOrLink = /^```[^]*?^```|`[^`\n]*`|\]\((?![a-z]+:|#)([^)\s#]+)/gm;

const isFolder = (path) => fs.statSync(join(root, path)).isDirectory();
const isPage = (path) => path.endsWith('.md') || isFolder(path);
const filesOf = (folder) =>
  fs
    .readdirSync(join(root, folder))
    .sort()
    .map((name) => posix.join(folder, name));

function placeOf(path) {
  const place = path.startsWith('docs/') ? path.slice('docs/'.length) : `repository/${path}`;
  if (isFolder(path)) return posix.join(place, 'index.md');
  // VitePress takes a link to a file of an unknown type for one to a page.
  return /\.(?:md|png|json|ya?ml)$/.test(path) ? place.replace(/\bREADME\.md$/, 'index.md') : `${place}.txt`;
}

function textOf(path) {
  if (!isFolder(path)) return fs.readFileSync(join(root, path), 'utf8');
  if (fs.existsSync(join(root, path, 'README.md'))) return textOf(`${path}/README.md`);
  const items = filesOf(path).map((file) => `- [${titleOf(file)}](${posix.basename(file)})\n`);
  return `# ${titleOf(path)}\n\n${items.join('')}`;
}

function titleOf(path) {
  const name = posix.basename(path);
  if (isFolder(path)) return name[0].toUpperCase() + name.slice(1);
  return (path.endsWith('.md') && /^# (.*)/m.exec(textOf(path))?.[1]) || name;
}

/** Throws if there is no such file. */
function follow(from, target) {
  const path = posix.join(isFolder(from) ? from : posix.dirname(from), decodeURI(target)).replace(/\/$/, '');
  if (!path.startsWith('..') && fs.existsSync(join(root, path))) return path;
  throw new Error(`SITE_LINK: ${from} links to ${target}, which the repository does not have`);
}

function write(place, content) {
  const file = join(pagesFolder, place);
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.writeFileSync(file, content);
}

export function layOutPages() {
  fs.rmSync(pagesFolder, { recursive: true, force: true });
  const documents = fs.globSync('docs/**/*.md', { cwd: root }).map((path) => path.replaceAll('\\', '/'));
  // The loop also visits what it adds.
  const paths = new Set([...documents, 'CHANGELOG.md']);
  for (const path of paths) {
    const place = placeOf(path);
    if (!isPage(path)) {
      // VitePress bundles images, and copies public/ as it is.
      write(path.endsWith('.png') ? place : `public/${place}`, fs.readFileSync(join(root, path)));
      continue;
    }
    const text = textOf(path).replace(codeOrLink, (found, target) => {
      if (target === undefined) return found;
      const linked = follow(path, target);
      paths.add(linked);
      return `](./${posix.relative(posix.dirname(place), placeOf(linked))}`;
    });
    write(place, text.replace(/ ?<!-- .*? -->/g, ''));
  }
}

function sidebarItem(path) {
  const item = { text: titleOf(path).replaceAll('`', ''), link: `/${placeOf(path)}` };
  return isFolder(path) ? { ...item, collapsed: true, items: filesOf(path).filter(isPage).map(sidebarItem) } : item;
}

/** A group for each section of the first page, with the pages in the order of its links. */
export function sidebar() {
  const [, ...sections] = textOf(firstPage).split(/^## /m);
  const listed = new Set();
  return sections.map((section) => {
    const paths = [...section.matchAll(codeOrLink)].flatMap(([, target]) => (target ? follow(firstPage, target) : []));
    const pages = paths.filter((path) => isPage(path) && !listed.has(path) && listed.add(path));
    return { text: section.split('\n')[0], items: pages.map(sidebarItem) };
  });
}
