// Lays out the pages of the manual for VitePress. A linked file from outside docs/ gets its place below repository/.
import fs from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { chapters, filesOf, isFolder, isPage, manualFiles, titleOf } from '../scripts/manual-pages.mjs';
import { root } from '../scripts/runtime.mjs';

export const pagesFolder = join(root, 'site', 'build', 'pages');

function placeOf(path) {
  const place = path.startsWith('docs/') ? path.slice('docs/'.length) : `repository/${path}`;
  if (isFolder(path)) return posix.join(place, 'index.md');
  // A page about an index must not take the place of its folder's list.
  if (path.endsWith('/index.md')) return place.replace(/\.md$/, '-page.md');
  // VitePress takes a link to a file of an unknown type for one to a page.
  return /\.(?:md|png|json|ya?ml)$/.test(path) ? place.replace(/\bREADME\.md$/, 'index.md') : `${place}.txt`;
}

function write(place, content) {
  const file = join(pagesFolder, place);
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.writeFileSync(file, content);
}

export function layOutPages() {
  fs.rmSync(pagesFolder, { recursive: true, force: true });
  for (const { path, place, content } of manualFiles(placeOf)) {
    // VitePress bundles images, and copies public/ as it is.
    write(isPage(path) || path.endsWith('.png') ? place : `public/${place}`, content);
  }
}

const isListed = (path) => isPage(path) && !path.endsWith('/README.md');

function sidebarItem(path) {
  const item = { text: titleOf(path), link: `/${placeOf(path)}` };
  return isFolder(path) ? { ...item, collapsed: true, items: filesOf(path).filter(isListed).map(sidebarItem) } : item;
}

export const sidebar = () => chapters().map(({ title, paths }) => ({ text: title, items: paths.map(sidebarItem) }));
