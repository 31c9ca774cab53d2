// Checks the site as it is built. VitePress checks only that linked pages exist: neither headings, nor other files, nor the sidebar.
import fs from 'node:fs';
import { join } from 'node:path';

/** Stands for the server of the site. Nothing is requested. */
const origin = 'http://site.invalid';

/** Dead links, and what a page would load from elsewhere. `base`: the path under which the site is served. */
export function* builtProblems(folder, base) {
  const read = (file) => fs.readFileSync(join(folder, file), 'utf8');
  for (const page of fs.globSync('**/*.html', { cwd: folder })) {
    for (const [, tag, target] of read(page).matchAll(/<(\w+)\s(?:[^<>]*\s)?(?:href|src)="([^"]*)"/g)) {
      const url = new URL(target, `${origin}${base}${page}`);
      if (url.origin !== origin) {
        if (tag !== 'a' && url.protocol !== 'data:') yield `SITE_LOADS: ${page} loads ${target}; put it into docs/`;
        continue;
      }
      const file = decodeURI(url.pathname).replace(/\/$/, '/index.html').slice(base.length);
      if (!url.pathname.startsWith(base) || !fs.existsSync(join(folder, file))) {
        yield `SITE_LINK: ${page}: ${target}: no such file`;
      } else if (url.hash && !read(file).includes(` id="${decodeURI(url.hash.slice(1))}"`)) {
        yield `SITE_LINK: ${page}: ${target}: no such heading`;
      }
    }
  }
}
