// The ways to look at the results of the expressions. Another one is a component and a line here.
import type { ComponentType } from 'preact';
import { loadedComponent } from '../../parts/loaded-component.tsx';
import { GraphView } from './graph-view.tsx';
import type { ViewProps } from './view-props.ts';

const later = () => import('../../loaded-later.ts');

export interface View {
  /** In the address, as `g0.tab`. */
  readonly id: string;
  readonly title: string;
  readonly Content: ComponentType<ViewProps>;
}

export const views: readonly [View, ...View[]] = [
  { id: 'graph', title: 'Graph', Content: GraphView },
  { id: 'heatmap', title: 'Heatmap', Content: loadedComponent(async () => ({ default: (await later()).Heatmap })) },
  { id: 'table', title: 'Table', Content: loadedComponent(async () => ({ default: (await later()).Table })) },
  { id: 'raw', title: 'Raw samples', Content: loadedComponent(async () => ({ default: (await later()).Raw })) },
  { id: 'explain', title: 'Explain', Content: loadedComponent(async () => ({ default: (await later()).Explain })) },
];

export const viewOf = (id: string): View => views.find((view) => view.id === id) ?? views[0];
