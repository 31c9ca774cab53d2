// The pages in the order of the navigation. The name of a page's file or folder below pages/ is its path.
import type { ComponentType } from 'preact';

const later = () => import('./loaded-later.ts');

export interface Page {
  readonly path: string;
  readonly title: string;
  /** True if it is about the node or the cluster. Users of some tenants do not get it. */
  readonly isOfNode?: boolean;
  /** True if it shows nothing but series. Restricted users get only these pages. */
  readonly isOfSeries?: boolean;
  /** A page is loaded when it is first opened. */
  load(): Promise<{ readonly default: ComponentType }>;
}

export const pages: readonly Page[] = [
  { path: 'query', title: 'Query', isOfSeries: true, load: () => import('./pages/query/index.tsx') },
  { path: 'alerts', title: 'Alerts', load: async () => ({ default: (await later()).Alerts }) },
  {
    path: 'metrics-explorer',
    title: 'Metrics',
    isOfSeries: true,
    load: async () => ({ default: (await later()).Metrics }),
  },
  {
    path: 'cardinality',
    title: 'Cardinality',
    isOfSeries: true,
    load: async () => ({ default: (await later()).Cardinality }),
  },
  { path: 'targets', title: 'Targets', load: async () => ({ default: (await later()).Targets }) },
  { path: 'rules', title: 'Rules', load: async () => ({ default: (await later()).Rules }) },
  { path: 'cluster', title: 'Cluster', isOfNode: true, load: async () => ({ default: (await later()).Cluster }) },
  { path: 'storage', title: 'Storage', isOfNode: true, load: async () => ({ default: (await later()).Storage }) },
  { path: 'queries', title: 'Activity', load: async () => ({ default: (await later()).Queries }) },
  { path: 'settings', title: 'Settings', isOfNode: true, load: async () => ({ default: (await later()).Settings }) },
  { path: 'status', title: 'Status', load: async () => ({ default: (await later()).Status }) },
];
