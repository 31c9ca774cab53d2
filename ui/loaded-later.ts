// All that is not needed for the start page: one file, loaded when the first of it is shown. Files of their own would be a few kilobytes
// each, and would cut what they share with the start page into as many pieces. Only pages.ts and the start page import it, and
// they hand on what the shared parts need of it, because an import by such a part would be a circle.
export { default as Alerts } from './pages/alerts/index.tsx';
export { default as Cardinality } from './pages/cardinality/index.tsx';
export { default as Cluster } from './pages/cluster/index.tsx';
export { complete } from './parts/editor/completion.ts';
export { lint } from './parts/editor/lint.ts';
export { default as Metrics } from './pages/metrics-explorer/index.tsx';
export { MissesNotice } from './parts/steps/misses-notice.tsx';
export { NothingFound } from './pages/query/nothing-found.tsx';
export { default as Queries } from './pages/queries/index.tsx';
export { default as Explain } from './pages/query/explain-view.tsx';
export { default as Exemplars } from './parts/exemplars/index.tsx';
export { default as Heatmap } from './pages/query/heatmap-view.tsx';
export { default as Raw } from './pages/query/raw-view.tsx';
export { default as Rules } from './pages/rules/index.tsx';
export { default as Settings } from './pages/settings/index.tsx';
export { default as Status } from './pages/status/index.tsx';
export { default as Steps } from './parts/steps/index.tsx';
export { default as Storage } from './pages/storage/index.tsx';
export { default as Table } from './pages/query/table-view.tsx';
export { default as Targets } from './pages/targets/index.tsx';

/** The styles of these pages, which scripts/build-interface.mjs puts here. */
declare const laterStyles: string;
document.head.append(Object.assign(document.createElement('style'), { textContent: laterStyles }));
