// Makes VitePress read the documents as GitHub does, so that they need nothing that is only for the site.
import { anchorOf } from '../../scripts/manual-pages.mjs';
import { pagesFolder, sidebar } from '../pages.mjs';

/** As in ui/index.html. */
const icon =
  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Cpath fill='%230f766e' d='M1 2h14v3H1zM3 7h10v3H3zM5 12h6v3H5z'/%3E%3C/svg%3E";

/** Otherwise Vue would evaluate `{{ … }}`, which the templates of alerts have. */
function keepBraces({ renderer }) {
  const render = renderer.render.bind(renderer);
  renderer.render = (...given) => `<div v-pre>${render(...given)}</div>`;
}

/** People search for codes and metrics, so STORE_FULL is one word; its parts find it, too. The functions run in browsers as text. */
const miniSearch = {
  options: { tokenize: (text) => [...(text.match(/[\p{L}\p{N}]+/gu) ?? []), ...(text.match(/\b\w+_\w+/g) ?? [])] },
  searchOptions: {
    tokenize: (text) => text.match(/[\p{L}\p{N}_]+/gu) ?? [],
    combineWith: 'AND',
    fuzzy: 0.1,
    // Most readers run Timbala, and do not change it.
    boostDocument: (id) => (/\/(?:formats|decisions|repository)\//.test(id) ? 0.3 : 1),
  },
};

export default {
  title: 'Timbala',
  description: 'A distributed, durable, long-term store for Prometheus metrics',
  head: [['link', { rel: 'icon', href: icon }]],
  srcDir: pagesFolder,
  // Otherwise every page has the whole sidebar a second time, as data.
  metaChunk: true,
  markdown: {
    anchor: { slugify: anchorOf },
    // `{job="a"}` is a selector, `<name>` is text, and `http://localhost:9080` is an example.
    attrs: { disable: true },
    html: false,
    linkify: false,
    languageAlias: { alloy: 'hcl', promql: 'hcl' },
    config: keepBraces,
  },
  // The index of the search is large, and is loaded only for a search.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    logo: icon,
    nav: [{ text: 'Changelog', link: '/repository/CHANGELOG' }],
    sidebar: sidebar(),
    outline: [2, 3],
    search: {
      provider: 'local',
      options: { detailedView: true, miniSearch },
    },
  },
};
