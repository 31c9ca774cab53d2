// What the editor offers while somebody types PromQL: functions and syntax as Prometheus's own editor does, names and labels as
// this node has them. Of 100,000 metric names it gets the few that match, anew for each letter.
import {
  type Completion,
  CompletionContext,
  type CompletionResult,
  insertCompletionText,
} from '@codemirror/autocomplete';
import { syntaxTree } from '@codemirror/language';
import type { EditorState } from '@codemirror/state';
import type { PrometheusClient } from '@prometheus-io/codemirror-promql';
// By its file: the package's door would bring a client and its cache along, which are not needed.
import { HybridComplete } from '@prometheus-io/codemirror-promql/dist/esm/complete/hybrid.js';
import { commonMetadata, metadataOf, metricNames, youngNamesMs } from '../../base/metric-names.ts';
import { ask } from '../../base/node-api.ts';
import { escaped, labelText } from '../../base/series.ts';
import { metricInsertion } from './selectors.ts';

const namesOfferedMax = 200;
const valuesOfferedMax = 10_000;

/** The selector around `position` without the matcher that is being written: what may still match it. '' where there is none. */
export function selectorAround(state: EditorState, position: number): string {
  let node = syntaxTree(state).resolveInner(position, -1);
  while (node.name !== 'VectorSelector') {
    if (!node.parent) return '';
    node = node.parent;
  }
  const metric = node.getChild('Identifier');
  const matchers = node.getChild('LabelMatchers');
  const complete = ['UnquotedLabelMatcher', 'QuotedLabelMatcher', 'QuotedLabelName']
    .flatMap((kind) => matchers?.getChildren(kind) ?? [])
    .filter(({ from, to }) => position < from || position > to)
    .map(({ from, to }) => state.sliceDoc(from, to));
  const name = metric ? state.sliceDoc(metric.from, metric.to) : '';
  return name === '' && complete.length === 0 ? '' : `${name}{${complete.join(',')}}`;
}

/** For one completion. */
class NodeClient implements PrometheusClient {
  /** More names match than were offered: the next letter may bring others. */
  isCut = false;
  offersMetrics = false;
  readonly #selector: string;
  readonly #dotted: string | undefined;

  /** `selector`: the one that is being written. `dotted`: the word at the cursor, if it has a dot. */
  constructor(selector: string, dotted: string | undefined) {
    this.#selector = selector;
    this.#dotted = dotted;
  }

  async metricNames(typed = ''): Promise<string[]> {
    const search = async (ageMsMax?: number) =>
      (await metricNames(ageMsMax)).search(this.#dotted ?? typed, namesOfferedMax);
    const known = await search();
    const { found, count } = known.count > 0 ? known : await search(youngNamesMs);
    this.isCut = count > found.length;
    this.offersMetrics = true;
    return [...found];
  }

  async labelNames(metric = ''): Promise<string[]> {
    return (await ask<string[]>('labels', { 'match[]': this.#selector || metric || undefined })).data;
  }

  async labelValues(label: string): Promise<string[]> {
    const path = `label/${encodeURIComponent(label)}/values`;
    return (await ask<string[]>(path, { 'match[]': this.#selector || undefined, limit: valuesOfferedMax })).data;
  }

  async metricMetadata(): Promise<Record<string, { type: string; help: string }[]>> {
    const metadata = await commonMetadata();
    return Object.fromEntries(Object.entries(metadata).map(([name, entries]) => [name, [...entries]]));
  }

  /** The strategy does not call these two. */
  async series(): Promise<Map<string, string>[]> {
    return [];
  }

  async flags(): Promise<Record<string, string>> {
    return {};
  }
}

/** Shown beside a metric that is selected, as text. */
async function describeMetric({ label }: Completion): Promise<Node | null> {
  const metadata = await metadataOf(label).catch(() => undefined);
  return metadata ? document.createTextNode(`${metadata.type}: ${metadata.help}`) : null;
}

const applyMetric: Required<Completion>['apply'] = (view, { label }, from, typedTo) => {
  const { insert, to } = metricInsertion(label, view.state.doc.toString(), typedTo);
  view.dispatch(insertCompletionText(view.state, insert, from, to));
};

/** The grammar ends a name at a dot. So it gets a copy of the text in which the dots of the word at the cursor are underscores. */
function withoutDots({ state, pos, explicit }: CompletionContext, dotted: string): CompletionContext {
  const changes = { from: pos - dotted.length, to: pos, insert: dotted.replaceAll('.', '_') };
  return new CompletionContext(state.update({ changes }).state, pos, explicit);
}

export async function complete(typed: CompletionContext): Promise<CompletionResult | null> {
  const dotted = typed.matchBefore(/\b[a-zA-Z_][\w:]*\.[\w:.]*/)?.text;
  const context = dotted === undefined ? typed : withoutDots(typed, dotted);
  const client = new NodeClient(selectorAround(context.state, context.pos), dotted);
  let result: CompletionResult | null;
  try {
    result = await new HybridComplete(client).promQL(context);
  } catch {
    // The node does not answer: typing goes on, and running the query will say why.
    return null;
  }
  if (!result) return null;
  // Operators could follow almost everything: unasked, they would catch the Enter that runs the query.
  const isTyped = result.from < context.pos;
  if (!isTyped && !context.explicit && result.options.every(({ type }) => type === undefined)) return null;
  const { validFor, from, to = context.pos } = result;
  // The strategy takes the quotes for a part of a name.
  const quoteCount = Number(result.options[0]?.type === 'constant' && context.state.sliceDoc(from, from + 1) === '"');
  const options = result.options.map((option): Completion => {
    if (option.type === 'text') return { ...option, apply: escaped(option.label) };
    if (option.type !== 'constant') return option;
    const described = client.offersMetrics ? { info: describeMetric, ...option } : option;
    if (quoteCount > 0) return { ...described, apply: escaped(option.label) };
    return { ...described, apply: client.offersMetrics ? applyMetric : labelText(option.label) };
  });
  const range = { from: from + quoteCount, to: Math.max(context.pos, to - quoteCount) };
  // An empty search is repeated, because the metric may begin meanwhile.
  const isWhole = !client.isCut && (!client.offersMetrics || options.some(({ type }) => type === 'constant'));
  return { ...range, options, ...(validFor && isWhole ? { validFor } : {}) };
}
