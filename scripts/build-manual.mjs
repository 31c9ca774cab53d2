// Renders the manual that a node serves at /docs/. A page keeps the path of its Markdown file, because messages name it by that. All
// links are relative, so they work below the path of a proxy.
//
// manual.bin has the gzip of each file, one after the other, and manual.json says where each starts and ends. They are not files of
// their own because the executable checks every file at every start.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import MarkdownIt from 'markdown-it';
import { anchorOf, chapters, isFolder, isPage, manualFiles, titleOf } from './manual-pages.mjs';
import { root } from './runtime.mjs';

const markdown = new MarkdownIt({ html: false });
const { escapeHtml } = markdown.utils;
/** Those who search at a node run Timbala, and do not change it. */
const unsearched = /^(?:formats|decisions|repository)\//;

/** A place has at most three parts, as the routes in src/server/http/routes.ts do. */
function placeOf(path) {
  const file = isFolder(path) ? `${path}/README.md` : path;
  return file.startsWith('docs/') ? file.slice('docs/'.length) : `repository/${file.replaceAll('/', '-')}`;
}

const plainText = ({ type, children, content }) =>
  children?.map(plainText).join('') ?? (type === 'softbreak' ? ' ' : content);

/** The HTML of a page, and its sections as plain text. */
function render(source) {
  const tokens = markdown.parse(source, {});
  const sections = [];
  for (const [index, token] of tokens.entries()) {
    if (token.type === 'heading_open') {
      const heading = plainText(tokens[index + 1]);
      const earlierCount = sections.filter((each) => anchorOf(each.heading) === anchorOf(heading)).length;
      const anchor = anchorOf(heading) + (earlierCount > 0 ? `-${earlierCount}` : '');
      token.attrSet('id', anchor);
      sections.push({ tag: token.tag, anchor, heading, texts: [] });
    } else if (token.content && tokens[index - 1]?.type !== 'heading_open')
      sections.at(-1)?.texts.push(plainText(token));
  }
  return { html: markdown.renderer.render(tokens, markdown.options, {}), sections };
}

const link = (href, text, attributes = '') => `<a href="${escapeHtml(href)}"${attributes}>${escapeHtml(text)}</a>`;
const list = (items) => `<ul>${items.map((item) => `<li>${item}</li>`).join('')}</ul>`;

/** All pages by chapter, and the sections of the current one. */
function contentsHtml(contents, current, top, sections) {
  const outline = sections.filter(({ tag }) => tag === 'h2').map(({ anchor, heading }) => link(`#${anchor}`, heading));
  const item = ({ place, title }) =>
    place === current ? link(top + place, title, ' aria-current="page"') + list(outline) : link(top + place, title);
  return contents.map(({ title, pages }) => `<h2>${escapeHtml(title)}</h2>${list(pages.map(item))}`).join('');
}

function* builtFiles(assets) {
  const template = readFileSync(join(root, 'ui', 'manual', 'page.html'), 'utf8');
  const contents = chapters().map(({ title, paths }) => ({
    title,
    pages: paths.map((path) => ({ place: placeOf(path), title: titleOf(path) })),
  }));
  const searched = [];
  for (const { path, place, content } of manualFiles(placeOf)) {
    if (!isPage(path)) {
      yield [place, content];
      continue;
    }
    const { html, sections } = render(content);
    const page = titleOf(path);
    const node = '../'.repeat(place.split('/').length);
    const fields = {
      ...assets,
      node,
      html,
      title: escapeHtml(page),
      contents: contentsHtml(contents, place, `${node}docs/`, sections),
    };
    yield [place, template.replaceAll(/%(node|script|style|title|contents|html)%/g, (_, name) => fields[name])];
    if (unsearched.test(place)) continue;
    for (const { anchor, heading, texts } of sections)
      searched.push({ link: `${place}#${anchor}`, page, heading, text: texts.join(' ') });
  }
  yield ['search.json', JSON.stringify(searched)];
}

/** `assets`: the names of its `script` and its `style` below assets/. */
export function buildManual(directory, assets) {
  const files = Array.from(builtFiles(assets), ([place, content]) => [place, gzipSync(content, { level: 9 })]);
  let end = 0;
  const index = files.map(([place, { length }]) => [place, end, (end += length)]);
  writeFileSync(join(directory, 'manual.bin'), Buffer.concat(files.map(([, bytes]) => bytes)));
  writeFileSync(join(directory, 'manual.json'), JSON.stringify(index));
}
