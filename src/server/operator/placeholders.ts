// The environment variables in what the Prometheus Operator writes. Its reloader fills `$(NAME)` anywhere in the file, and Prometheus then
// fills `${NAME}` and `$NAME` in external labels. A node fills them only in external labels and in the relabeling of alerts. The owner of
// the Prometheus object writes those, while anyone who can create a monitor writes jobs.
import { Labels } from '../../model/index.ts';
import type { OperatorFiles } from '../../ports/index.ts';
import { withVariables } from '../../rules/settings/index.ts';

type Variable = OperatorFiles['variable'];

const placeholder = /\$\((\w+)\)/g;
/** These differ between members, which must all send the same alerts. */
const ofPod = /^(?:POD_(?:NAME|IP)|HOSTNAME|NODE_NAME|STATEFULSET_ORDINAL_NUMBER|(?:INZONE_)?SHARD|TOPOLOGY_ZONE)$/;

export interface FilledLabels {
  readonly externalLabels: Labels['pairs'];
  /** The labels that are left out because they name the pod, its shard or its zone. */
  readonly podLabelNames: readonly string[];
  /** The labels that are left out because this node lacks a variable. */
  readonly lostLabels: readonly { readonly label: string; readonly variable: string }[];
}

export function filledLabels(written: readonly (readonly [string, string])[], variable: Variable): FilledLabels {
  const filled: [string, string][] = [];
  const podLabelNames: string[] = [];
  const lostLabels: FilledLabels['lostLabels'][number][] = [];
  for (const [label, text] of written) {
    const names = new Set<string>();
    const value = withVariables(text.replaceAll(placeholder, '$${$1}'), (name) => names.add(name) && variable(name));
    const missing = [...names].filter((name) => variable(name) === undefined);
    if (names.values().some((name) => ofPod.test(name))) podLabelNames.push(label);
    else if (missing.length > 0) lostLabels.push(...missing.map((name) => ({ label, variable: name })));
    else filled.push([label, value]);
  }
  return { externalLabels: Labels.of(filled).pairs, podLabelNames, lostLabels };
}

/** A placeholder stays if its variable is not set, or is one of the pod. */
export function filledSettings(settings: unknown, variable: Variable): unknown {
  const fill = (text: string, name: string): string => (ofPod.test(name) ? text : (variable(name) ?? text));
  return JSON.parse(JSON.stringify(settings), (_, value: unknown) =>
    typeof value === 'string' ? value.replaceAll(placeholder, fill) : value,
  );
}

export const placeholdersIn = (settings: unknown): string[] => [
  ...new Set(JSON.stringify(settings).match(placeholder)),
];

/** The Operator's own pods each keep a share of the targets. Members share them in their own way. */
export function withoutShards(value: unknown): unknown {
  if (typeof value === 'string') return value.replaceAll('$(SHARD)', '0');
  if (!(value instanceof Object)) return value;
  if (!Array.isArray(value))
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, withoutShards(each)]));
  const isOfShard = (step: { action?: unknown; regex?: unknown } | null): boolean =>
    /^"keep"$/i.test(JSON.stringify(step?.action)) &&
    /\$\((?:SHARD|INZONE_SHARD|TOPOLOGY_ZONE)\)/.test(JSON.stringify(step?.regex));
  return value.filter((each) => !isOfShard(each)).map(withoutShards);
}
