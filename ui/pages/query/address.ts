// What the page shows, as parameters of its address. They are those of Prometheus, so that its links work here, and ours there:
// g0.expr, g1.expr and so on; what holds for all expressions stands with the first.
import { formatDuration, formatTime, parseDuration, parseTime } from '../../base/time.ts';

export interface QueryState {
  /** None: the page shows an example. */
  readonly expressions: readonly string[];
  readonly view: string;
  readonly rangeS: number;
  /** Undefined: now, which moves on. */
  readonly endMs: number | undefined;
  /** Undefined: chosen by the range. */
  readonly stepS: number | undefined;
  readonly isStacked?: boolean;
}

export const rangeDefaultS = 3_600;

/** Prometheus 2 counts its tabs. */
const oldViews: Readonly<Record<string, string>> = { '0': 'graph', '1': 'table' };

export function readAddress(search: string): QueryState {
  const parameters = new URLSearchParams(search);
  const first = (name: string): string => parameters.get(`g0.${name}`) ?? '';
  const expressions: string[] = [];
  for (let index = 0; parameters.has(`g${index}.expr`); index++)
    expressions.push(parameters.get(`g${index}.expr`) ?? '');
  const isFixedStep = first('res_type') !== '' && first('res_type') !== 'auto';
  const view = first('tab');
  return {
    expressions: expressions.filter((text) => text.trim() !== ''),
    view: oldViews[view] ?? (view || 'graph'),
    rangeS: parseDuration(first('range_input')) ?? rangeDefaultS,
    endMs: parseTime(first('end_input') || first('moment_input'), 'utc'),
    stepS: parseDuration(isFixedStep ? first('res_step') : first('step_input')),
    ...((first('display_mode') === 'stacked' || first('stacked') === '1') && { isStacked: true }),
  };
}

/** The part of the address behind `?`. */
export function writeAddress({ expressions, view, rangeS, endMs, stepS, isStacked }: QueryState): string {
  const parameters = new URLSearchParams();
  for (const [index, expression] of expressions.entries()) {
    parameters.set(`g${index}.expr`, expression);
    parameters.set(`g${index}.tab`, view);
    parameters.set(`g${index}.range_input`, formatDuration(rangeS));
    if (endMs !== undefined) parameters.set(`g${index}.end_input`, formatTime(endMs, 'utc'));
    if (stepS !== undefined) parameters.set(`g${index}.step_input`, String(stepS));
    if (isStacked) parameters.set(`g${index}.display_mode`, 'stacked');
  }
  return parameters.toString();
}
