// What the page shows, as parameters of its address. They are those of Prometheus, so that its links work here, and ours there: g0, g1 and
// so on are panels, each with its own settings. With `overlay`, which Prometheus ignores, an expression joins the panel before it.
import { formatDuration, formatTime, parseDuration, parseTime } from '../../base/time.ts';

/** One panel. */
export interface QueryState {
  readonly expressions: readonly string[];
  readonly view: string;
  readonly rangeS: number;
  /** Undefined: now, which moves on. */
  readonly endMs: number | undefined;
  /** Undefined: chosen by the range. */
  readonly stepS: number | undefined;
  readonly isStacked?: boolean;
  readonly showsExemplars?: boolean;
  /** True: a graph has PromQL's result also for a plain selector. */
  readonly isPlain?: boolean;
  /** The search in the rows of a table. */
  readonly filter?: string;
}

export const rangeDefaultS = 3_600;
export const emptyPanel: QueryState = {
  expressions: [],
  view: 'graph',
  rangeS: rangeDefaultS,
  endMs: undefined,
  stepS: undefined,
};

/** Prometheus 2 counts its tabs. */
const oldViews: Readonly<Record<string, string>> = { '0': 'graph', '1': 'table' };

function panelOf(get: (name: string) => string): QueryState {
  const isFixedStep = get('res_type') !== '' && get('res_type') !== 'auto';
  const view = oldViews[get('tab')] ?? (get('tab') || 'graph');
  return {
    expressions: [],
    view: view === 'graph' && get('display_mode') === 'heatmap' ? 'heatmap' : view,
    rangeS: parseDuration(get('range_input')) ?? rangeDefaultS,
    endMs: parseTime(get('end_input') || get('moment_input'), 'utc'),
    stepS: parseDuration(isFixedStep ? get('res_step') : get('step_input')),
    ...((get('display_mode') === 'stacked' || get('stacked') === '1') && { isStacked: true }),
    ...(get('show_exemplars') === '1' && { showsExemplars: true }),
    ...(get('plain') === '1' && { isPlain: true }),
    ...(get('filter') !== '' && { filter: get('filter') }),
  };
}

/** At least one panel. */
export function readAddress(parameters: URLSearchParams): QueryState[] {
  const panels: QueryState[] = [];
  for (let index = 0; index === 0 || parameters.has(`g${index}.expr`); index++) {
    const get = (name: string): string => parameters.get(`g${index}.${name}`) ?? '';
    const panel = (get('overlay') === '1' && panels.pop()) || panelOf(get);
    panels.push({ ...panel, expressions: [...panel.expressions, get('expr')].filter((text) => text.trim() !== '') });
  }
  return panels;
}

/** The part of the address behind `?`. */
export function writeAddress(...panels: readonly QueryState[]): string {
  const parameters = new URLSearchParams();
  let count = 0;
  for (const { expressions, view, rangeS, endMs, stepS, isStacked, showsExemplars, isPlain, filter } of panels) {
    for (const [index, expression] of (expressions.length > 0 ? expressions : ['']).entries()) {
      const prefix = `g${count++}.`;
      const set = (name: string, value: string): void => parameters.set(prefix + name, value);
      set('expr', expression);
      set('tab', view);
      set('range_input', formatDuration(rangeS));
      if (endMs !== undefined) set('end_input', formatTime(endMs, 'utc'));
      if (stepS !== undefined) set('step_input', String(stepS));
      if (isStacked) set('display_mode', 'stacked');
      if (showsExemplars) set('show_exemplars', '1');
      if (isPlain) set('plain', '1');
      if (filter) set('filter', filter);
      if (index > 0) set('overlay', '1');
    }
  }
  return parameters.toString();
}
