// Labels for the series of data points: their attributes, and the job and instance of the resource.
import { hashBytes, present, TimbalaError } from '../../base/index.ts';
import {
  compareUtf8,
  deltaTemporality,
  derivedInstanceOf,
  metricNameLabel,
  temporalityLabel,
} from '../../model/index.ts';
import type { Attribute } from './attributes.ts';
import type { OtlpScope } from './messages.ts';
import { labelName } from './names.ts';
import type { OtlpSettings } from './settings.ts';

/** The labels of a resource that all its series have. Empty if the resource does not define them. */
export interface Target {
  readonly job: string;
  readonly instance: string;
  /** True if the resource has not named its instance, so that a data point may. */
  readonly isDerived: boolean;
  /** Names and values of additional labels, for series without a label of the same name. */
  readonly promoted: readonly (readonly [name: string, value: string])[];
  /** The labels of the scope, which replace labels of the same name. */
  readonly ofScope: Target['promoted'];
}

const serviceName = 'service.name';
const serviceNamespace = 'service.namespace';
const serviceInstance = 'service.instance.id';
const targetAttributes: readonly string[] = [serviceName, serviceNamespace, serviceInstance];

export interface ResourceLabels {
  readonly target: Target;
  /** The labels of its `target_info`, if it has one. */
  readonly info: PointLabels | undefined;
}

/** `scope`: one whose labels its series get. */
export function resourceLabelsOf(
  attributes: readonly Attribute[],
  scope: OtlpScope | undefined,
  settings: OtlpSettings,
): ResourceLabels {
  const target = targetOf(attributes, settings);
  if (scope) return { target: { ...target, ofScope: scopeLabelsOf(scope, settings) }, info: undefined };
  // Here, an attribute without a valid label name can be left out. In other series, this could make two series equal.
  const named = attributes.filter(({ key }) => labelName(key, settings) !== undefined);
  const shown = settings.keepsIdentifyingAttributes
    ? named
    : named.filter(({ key }) => !targetAttributes.includes(key));
  const labels = translateLabels(shown, { ...target, isDerived: false, promoted: [] }, settings);
  const hasInfo = shown.length > 0 && (labels.get('job') || labels.get('instance'));
  return { target, info: hasInfo ? pointLabels(labels) : undefined };
}

function targetOf(attributes: readonly Attribute[], settings: OtlpSettings): Target {
  const { promotedAttributes, unpromotedAttributes } = settings;
  const valueOf = (wanted: string): string | undefined => attributes.find(({ key }) => key === wanted)?.value;
  const name = valueOf(serviceName);
  const namespace = valueOf(serviceNamespace);
  const job = name === undefined || namespace === undefined ? name : `${namespace}/${name}`;
  const promoted = attributes
    .filter(({ key }) =>
      unpromotedAttributes ? !unpromotedAttributes.includes(key) : promotedAttributes.includes(key),
    )
    .flatMap(({ key, value }) => {
      const label = labelName(key, settings);
      return label === undefined || value === '' ? [] : [[label, value] as const];
    });
  const id = valueOf(serviceInstance) ?? '';
  const derives =
    settings.derivesInstance && !unpromotedAttributes && !promoted.some(([label]) => label === 'instance');
  const isDerived = id === '' && derives;
  // A namespace without a name is no part of a job.
  const labelled = [
    serviceName,
    serviceInstance,
    ...(job === undefined ? [] : [serviceNamespace]),
    ...promotedAttributes,
  ];
  const instance = isDerived ? derivedInstance(attributes.filter(({ key }) => !labelled.includes(key))) : id;
  return { job: job ?? '', instance, isDerived, promoted: [...new Map(promoted)], ofScope: [] };
}

/** No UTF-8 has this byte. */
const separator = Uint8Array.of(0xff);

/**
 * Stands for the attributes that become no label, so that different resources never share a series (docs/formats/labels.md). Those of the
 * SDK do not count: every resource has them, and they tell no two senders apart. Empty if no others are left.
 */
function derivedInstance(unlabelled: readonly Attribute[]): string {
  const counted = unlabelled
    .filter(({ key }) => !key.startsWith('telemetry.'))
    .sort((a, b) => compareUtf8(a.key, b.key) || compareUtf8(a.value, b.value));
  const parts = counted.flatMap(({ key, value }) => [Buffer.from(key), separator, Buffer.from(value), separator]);
  return parts.length > 0 ? derivedInstanceOf(hashBytes(Buffer.concat(parts))) : '';
}

function scopeLabelsOf({ name, version, schemaUrl, attributes }: OtlpScope, settings: OtlpSettings): Target['ofScope'] {
  if (name === '') return [];
  const own = attributes.map(
    ({ key, value }) => [present(labelName(`otel_scope_${key}`, settings), 'a name with letters'), value] as const,
  );
  return [...own, ['otel_scope_name', name], ['otel_scope_version', version], ['otel_scope_schema_url', schemaUrl]];
}

/**
 * Labels by name. An empty value means that the label is missing. If two attributes get the same label name, their
 * values are joined with `;`, in the order of the attributes' names. Throws OTLP_NAME.
 */
export function translateLabels(
  attributes: readonly Attribute[],
  { job, instance, isDerived, promoted, ofScope }: Target,
  settings: OtlpSettings,
): Map<string, string> {
  const labels = new Map<string, string>();
  for (const { key, value } of attributes.toSorted((a, b) => compareUtf8(a.key, b.key))) {
    const name = labelName(key, settings);
    if (name === undefined) {
      throw new TimbalaError('OTLP_NAME', `the attribute ${JSON.stringify(key)} has no letter or digit in its name`);
    }
    const earlier = labels.get(name);
    labels.set(name, earlier ? `${earlier};${value}` : value);
  }
  for (const [name, value] of promoted) if (!labels.get(name)) labels.set(name, value);
  if (job !== '') labels.set('job', job);
  if (instance !== '' && !(isDerived && labels.get('instance'))) labels.set('instance', instance);
  for (const [name, value] of ofScope) labels.set(name, value);
  // Each series gets a metric name of its own.
  labels.delete(metricNameLabel);
  // Only the metric says whether it has deltas.
  labels.delete(temporalityLabel);
  return labels;
}

/** The labels of a data point, shared by all its series. */
export interface PointLabels {
  /** name0, value0, name1, value1, … without empty values. */
  readonly pairs: readonly string[];
  /** Approximate size of the written labels. */
  readonly sizeBytes: number;
  /** True if a label could have the same name as those that buckets and quantiles add, which replace it. */
  readonly isReplaceable: boolean;
  /** The result of `ofDeltas`, once it has been asked for. */
  marked?: PointLabels;
}

export function pointLabels(labels: ReadonlyMap<string, string>): PointLabels {
  const pairs = [...labels].filter(([, value]) => value !== '').flat();
  const sizeBytes = pairs.reduce((sum, { length }) => sum + length, 0);
  return { pairs, sizeBytes, isReplaceable: labels.has('le') || labels.has('quantile') };
}

/** The labels of a data point with delta temporality. */
export function ofDeltas(labels: PointLabels): PointLabels {
  return (labels.marked ??= {
    pairs: [temporalityLabel, deltaTemporality, ...labels.pairs],
    sizeBytes: labels.sizeBytes + temporalityLabel.length + deltaTemporality.length,
    isReplaceable: labels.isReplaceable,
  });
}
