// Reads rules: Prometheus's rule files, PrometheusRule objects of Kubernetes, and the documents of a cluster. An error names the file,
// the line and the rule. The document of a group is printed again, so it does not depend on the layout of its source.
import { Document, Scalar, visit } from 'yaml';
import * as z from 'zod';
import { errorText, hashText, reportIfBug, TimbalaError } from '../base/index.ts';
import {
  delayComment,
  documentBytesMax,
  type DocumentChange,
  escapeUnreadable,
  groupAsSent,
  groupDocumentName,
  unreadableCharacters,
} from '../documents/index.ts';
import { ConfigFile, duration, flag, integer, list, quotableText, section } from '../documents/yaml/index.ts';
import { compareUtf8, defaultTenant, metricNameLabel } from '../model/index.ts';
import { formatDuration } from '../promql/numbers/index.ts';
import { expressionToString, parseExpression, selectorsOf } from '../promql/parse/index.ts';
import type { TextPairs } from './contracts.ts';
import {
  type GroupDefinition,
  completionName,
  recordedNamesOf,
  type Rule,
  sinceName,
  slotName,
} from './definitions.ts';
import { interval, namedTexts } from './settings/index.ts';
import { AlertTemplate } from './template/index.ts';

const text = quotableText.default('');
const labels = namedTexts.refine(
  (pairs) => pairs.every(([name]) => name !== metricNameLabel),
  `${metricNameLabel} can't be set here`,
);

const metricTypes = 'counter gauge histogram gaugehistogram summary info stateset unknown'.split(' ');
const ruleShape = section({
  record: text,
  alert: text,
  expr: text,
  for: duration.default(0),
  keep_firing_for: duration.default(0),
  labels,
  annotations: namedTexts,
  /** It is not stored, as in Prometheus without a feature flag. */
  metadata: section({
    help: text,
    unit: text,
    type: text.pipe(z.enum(['', ...metricTypes], `expected ${metricTypes.join(', ')}`)),
  }).optional(),
});
const groupShape = section({
  name: text,
  interval,
  query_offset: duration.optional(),
  // As in Prometheus, a negative one is none.
  limit: integer.transform((limit) => Math.max(0, limit)).default(0),
  labels,
  rules: list(ruleShape),
  /** Of Thanos. Whatever it says, a rule fails if samples are known to be missing, because a stored result has no warning. */
  partial_response_strategy: text,
  // These three are Mimir's. The first is its older name for `query_offset`.
  evaluation_delay: duration.optional(),
  source_tenants: list(z.unknown()).refine(
    ({ length }) => length === 0,
    'a group reads only the series of its own tenant; remove this, and give each tenant the group',
  ),
  align_evaluation_time_on_interval: flag
    .refine((isAligned) => !isAligned, 'groups are spread over their interval, and none can be aligned; remove this')
    .optional(),
});
/** `namespace` is mimirtool's. */
const fileShape = section({ namespace: text, groups: list(z.unknown()) });
const objectShape = z.looseObject({
  kind: text,
  metadata: z.looseObject({ name: text, namespace: text }).optional(),
  items: list(z.unknown()),
});

/** For groups that do not follow the document `global`. They become part of each group's own document. */
export type GroupDefaults = Pick<z.output<typeof groupShape>, 'interval' | 'query_offset'>;

/** Any tenant can send a group, and one that is larger than this could not be stored anyway. */
const groupAliasBytesMax = 4 * documentBytesMax;

/** A single group, as a document or Mimir's API has it. `place`: its name in errors. Throws RULES_INVALID, like all functions here. */
export const parseGroup = (
  yaml: string,
  place: string,
  namespace: string,
  tenant = defaultTenant,
): GroupDefinition => ({
  ...groupAt(new ConfigFile(groupAsSent(yaml), place, 'RULES_INVALID', groupAliasBytesMax), [], namespace),
  tenant,
});

/**
 * The groups of a file, and its namespaces, even those without a group. `namespaceOf` gets the one that the file names, or an empty text,
 * and the name of the group if it is asked about one.
 */
export function parseRuleFile(
  yaml: string,
  path: string,
  namespaceOf: (given: string, group?: string) => string,
  defaults?: GroupDefaults,
): { readonly groups: GroupDefinition[]; readonly namespaces: string[] } {
  const groups = new Map<string, GroupDefinition>();
  const namespaces = new Set<string>();
  const read = (file: ConfigFile, at: readonly string[]): void => {
    const { kind, metadata, items } = file.parse(objectShape, at);
    if (kind.endsWith('List')) return items.forEach((_, index) => read(file, [...at, 'items', String(index)]));
    if (kind !== '' && kind !== 'PrometheusRule')
      throw file.mistake([...at, 'kind'], `expected PrometheusRule, not ${kind}`);
    const start = kind === '' ? at : [...at, 'spec'];
    const content = file.parse(fileShape, start);
    const named = content.namespace || [metadata?.namespace, metadata?.name].filter(Boolean).join('/');
    namespaces.add(namespaceOf(named));
    for (const [index, given] of content.groups.entries()) {
      if (!given) continue;
      const place = [...start, 'groups', String(index)];
      const group = groupAt(file, place, namespaceOf(named, String(file.valueAt([...place, 'name']))), defaults);
      if (groups.has(groupDocumentName(group)))
        throw file.mistake(place, 'the file has another group of this name', subjectOf(file, place, []));
      groups.set(groupDocumentName(group), group);
    }
  };
  for (const file of ConfigFile.each(yaml, path, 'RULES_INVALID')) if (file.content) read(file, []);
  return { groups: [...groups.values()], namespaces: namespaces.size > 0 ? [...namespaces] : [namespaceOf('')] };
}

/** A file that `rule_files` names. */
export interface RuleFileText {
  /** The path as `rule_files` writes it, which is the same on all nodes. */
  readonly namespace: string;
  readonly path: string;
  readonly text: string;
  readonly defaults?: GroupDefaults;
}

/**
 * The groups of a file of `rule_files`, whose path is their namespace. Several objects in it may have groups of one name, as in
 * Kubernetes. The first keeps the path, so that it keeps its alerts when others are added. The others get their object's name after it.
 */
export function groupsOfFile({ text: yaml, path, namespace, defaults }: RuleFileText): GroupDefinition[] {
  const owners = new Map<string, string>();
  const namespaceOf = (given: string, group?: string): string => {
    if (group === undefined) return namespace;
    if (!owners.has(group)) owners.set(group, given);
    return owners.get(group) === given ? namespace : `${namespace}/${given}`;
  };
  return parseRuleFile(yaml, path, namespaceOf, defaults).groups;
}

/** The error has a line for each file with a mistake. */
export function documentsOfFiles(files: readonly RuleFileText[]): DocumentChange[] {
  const mistakes: string[] = [];
  const groups = files.flatMap((file) => {
    try {
      return groupsOfFile(file);
    } catch (error) {
      reportIfBug(error);
      mistakes.push(errorText(error));
      return [];
    }
  });
  if (mistakes.length > 0) throw new TimbalaError('RULES_INVALID', mistakes.join('\n'));
  return groups.map((group) => changeOf(group, true));
}

export const changeOf = (group: GroupDefinition, isFromFile: boolean): DocumentChange => ({
  name: groupDocumentName(group),
  text: group.text,
  isFromFile,
  recordedNames: recordedNamesOf(group),
});

/** Such as `group "node", rule 3 "DiskFull", expr`. `within`: the names that lead from the group to the entry. */
function subjectOf(file: ConfigFile, at: readonly string[], within: readonly string[]): string {
  const nameAt = (...names: string[]): string => {
    const name = file.valueAt([...at, ...names]);
    return typeof name === 'string' && name !== '' ? ` ${JSON.stringify(name)}` : '';
  };
  const [first, index = '', ...rest] = within;
  const isRule = first === 'rules' && index !== '';
  const rule = isRule && `rule ${Number(index) + 1}${nameAt(first, index, 'alert') || nameAt(first, index, 'record')}`;
  return [`group${nameAt('name')}`, rule, (isRule ? rest : within).join('.')].filter(Boolean).join(', ');
}

const sorted = (pairs: TextPairs): TextPairs => [...new Map(pairs)].sort(([a], [b]) => compareUtf8(a, b));

type Refuse = (what: string, ...within: string[]) => never;

function groupAt(
  file: ConfigFile,
  at: readonly string[],
  namespace: string,
  defaults?: GroupDefaults,
): GroupDefinition {
  const given = file.parseLaxly(groupShape, at, (names) => subjectOf(file, at, names.slice(at.length)));
  const refuse: Refuse = (what, ...within) => {
    throw file.mistake([...at, ...within], what, subjectOf(file, at, within));
  };
  if (given.name === '') refuse('it needs a name');
  given.interval ||= defaults?.interval ?? 0;
  const queryOffsetMs = given.query_offset ?? given.evaluation_delay ?? defaults?.query_offset;
  if ((given.evaluation_delay ?? queryOffsetMs) !== queryOffsetMs)
    refuse('it is another name for query_offset, which has a different value; remove one of them', 'evaluation_delay');
  const equalsCounts = new Map<string, number>();
  const rules = given.rules.map((rule, index) => {
    const all = sorted([...given.labels, ...rule.labels]);
    const identity = JSON.stringify([namespace, given.name, rule.record, rule.alert, all]);
    const position = equalsCounts.get(identity) ?? 0;
    equalsCounts.set(identity, position + 1);
    const id = hashText(`${identity}${position}`).slice(0, 16);
    return ruleOf(rule, id, all, (what, ...within) => refuse(what, 'rules', String(index), ...within));
  });
  const { name: group, interval: intervalMs, limit } = given;
  return {
    tenant: defaultTenant,
    namespace,
    group,
    intervalMs: intervalMs || undefined,
    queryOffsetMs,
    limit,
    rules,
    text: printed(given, queryOffsetMs),
  };
}

function ruleOf(given: z.output<typeof ruleShape>, id: string, all: TextPairs, refuse: Refuse): Rule {
  const { record, alert, expr, annotations } = given;
  if ((record === '') === (alert === '')) refuse('it needs either record or alert');
  if (expr.trim() === '') refuse('it needs an expr');
  const attempt = <Result>(work: () => Result, ...within: string[]): Result => {
    try {
      return work();
    } catch (error) {
      reportIfBug(error);
      return refuse(errorText(error), ...within);
    }
  };
  const parsed = attempt(() => parseExpression(expr), 'expr');
  const expression = expressionToString(parsed);
  const readsMore =
    expression.includes('info(') || [...all, ...annotations].some(([, value]) => /\{\{[^]*\bquery\b/.test(value));
  const selectors = readsMore ? [[]] : selectorsOf(parsed).map(({ matchers }) => matchers);
  const base = { id, name: record || alert, expression, labels: all, selectors };
  if (record === '' && given.metadata) refuse('only a recording rule can have this', 'metadata');
  if (record !== '') {
    const unfit = { for: given.for, keep_firing_for: given.keep_firing_for, annotations: annotations.length };
    for (const [field, value] of Object.entries(unfit)) if (value > 0) refuse('only an alert can have this', field);
    if (/[{}]/.test(record)) refuse("a name can't contain braces; put labels in expr or labels", 'record');
    if ([slotName, completionName, sinceName].some((name) => name === record))
      refuse('this name is reserved', 'record');
    return { ...base, kind: 'recording' };
  }
  const templatesOf = (pairs: TextPairs, field: string): [string, AlertTemplate][] =>
    pairs.map(([name, value]) => [name, attempt(() => new AlertTemplate(value), field, name)]);
  return {
    ...base,
    kind: 'alerting',
    forMs: given.for,
    keepFiringForMs: given.keep_firing_for,
    labelTemplates: templatesOf(all, 'labels'),
    annotationTemplates: templatesOf(sorted(annotations), 'annotations'),
  };
}

/** Whether the text would not come back as it is, from go-yaml or from the package `yaml`, if it were printed in the usual way. */
const needsQuotes = (value: string): boolean =>
  /^\n*\t|^\s+$|^<<$/.test(value) || value.search(unreadableCharacters) >= 0;

/** Leaves out what is not set. documents/group-text.ts relies on the layout. */
function printed(group: z.output<typeof groupShape>, queryOffsetMs: number | undefined): string {
  const time = (ms: number): string | undefined => (ms > 0 ? formatDuration(ms) : undefined);
  const map = (pairs: TextPairs): Map<string, string> | undefined =>
    pairs.length > 0 ? new Map(sorted(pairs)) : undefined;
  const rules = group.rules.map((rule) => ({
    [rule.record ? 'record' : 'alert']: rule.record || rule.alert,
    expr: rule.expr,
    for: time(rule.for),
    keep_firing_for: time(rule.keep_firing_for),
    labels: map(rule.labels),
    annotations: map(rule.annotations),
  }));
  const offset = queryOffsetMs === undefined ? undefined : new Scalar(formatDuration(queryOffsetMs));
  if (offset && group.evaluation_delay !== undefined) offset.comment = delayComment(group.query_offset !== undefined);
  const head = {
    name: group.name,
    interval: time(group.interval),
    query_offset: offset,
    limit: group.limit || undefined,
  };
  const document = new Document({ ...head, labels: map(group.labels), rules });
  visit(document, {
    Scalar(_, scalar) {
      if (needsQuotes(String(scalar.value))) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return escapeUnreadable(document.toString({ lineWidth: 0 }));
}
