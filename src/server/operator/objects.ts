// The objects of Kubernetes behind what the Prometheus Operator writes. It names them in the names of jobs and of rule files.
import type { Problem } from '../../api/index.ts';
import { composeText, errorFields } from '../../base/index.ts';

export interface OperatorObject {
  readonly kind: string;
  /** With its namespace. */
  readonly name: string;
}

export interface RejectedObject extends OperatorObject {
  readonly problem: Problem;
}

export const titleOf = ({ kind, name }: OperatorObject): string => `${kind} ${name}`;

export function objectOfJob(jobName: string): OperatorObject {
  const [, kind, name] = /^(serviceMonitor|podMonitor|probe|scrapeConfig)\/([^/]+\/[^/]+)/.exec(jobName) ?? [];
  return kind && name
    ? { kind: kind.charAt(0).toUpperCase() + kind.slice(1), name }
    : { kind: 'additionalScrapeConfigs', name: jobName };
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
