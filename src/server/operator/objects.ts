// The objects of Kubernetes behind what the Prometheus Operator writes. It names them in the names of jobs and of rule files.
import type { Problem } from '../../api/index.ts';
import { composeText, errorFields } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';
import type { FilledLabels } from './placeholders.ts';

export interface OperatorObject {
  readonly kind: string;
  /** With its namespace. */
  readonly name: string;
  /** Set if the object is named for one of its jobs. */
  readonly jobName?: string;
}

export interface RejectedObject extends OperatorObject {
  readonly problem: Problem;
}

export const titleOf = ({ kind, name }: OperatorObject): string => `${kind} ${name}`;

export function objectOfJob(jobName: string): OperatorObject {
  const [, kind, name] = /^(serviceMonitor|podMonitor|probe|scrapeConfig)\/([^/]+\/[^/]+)/.exec(jobName) ?? [];
  return kind && name
    ? { kind: kind.charAt(0).toUpperCase() + kind.slice(1), name, jobName }
    : { kind: 'additionalScrapeConfigs', name: jobName, jobName };
}

/** The file is NAMESPACE-NAME-UID.yaml. Both may have dashes, so they can't be told apart. */
export const objectOfRuleFile = (fileName: string): OperatorObject => ({
  kind: 'PrometheusRule',
  name: fileName.replace(/(?:-[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})?\.yaml$/, ''),
});

/** The text of an error for a rejection, which names the object itself. */
export function reasonAbout(object: OperatorObject, error: unknown): string {
  const { place, ...rest } = errorFields(error);
  return composeText(place === titleOf(object) ? rest : { place, ...rest });
}

/** An error may quote a value of any length. */
const reasonLengthMax = 1000;

export function rejection(object: OperatorObject, consequence: string, reason: string): RejectedObject {
  const what = `${titleOf(object)} ${consequence}: ${reason.slice(0, reasonLengthMax)}.`;
  return {
    ...object,
    problem: { level: 'error', what, remedy: 'Correct this object. Other objects are not affected.' },
  };
}

export const rejectedRules = (fileName: string, reason: string): RejectedObject =>
  rejection(objectOfRuleFile(fileName), 'is left out, and keeps its last valid rules', reason);

export function unfilled(object: OperatorObject, placeholders: readonly string[]): Problem[] {
  if (placeholders.length === 0) return [];
  const what = `${titleOf(object)} has ${placeholders.join(', ').slice(0, reasonLengthMax)}, which is used as it stands.`;
  const remedy =
    'Write the value itself, or refer to a Secret. Environment variables are filled in only in external labels and alert relabeling.';
  return [{ level: 'warning', what, remedy }];
}

/** `inForce`: the external labels that the node has. Its own settings may have made up for a lost one. */
export const lostLabelProblems = ({ lostLabels }: FilledLabels, inForce: Labels): Problem[] =>
  lostLabels
    .filter(({ label }) => !inForce.has(label))
    .map(({ label, variable }) => ({
      level: 'warning',
      what: `Alerts and federated series lack the external label ${label}, because the environment variable ${variable} is not set.`,
      remedy: `Set ${variable} in env of the chart, or set the label in global.external_labels of the node's own file.`,
    }));
