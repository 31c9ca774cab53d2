// Finds the jobs that may keep a target, without asking each. A monitor of Kubernetes becomes `keep` steps that each demand one exact text,
// such as `(cart);true` of two labels. Jobs that read the same labels share a table of these texts.
import type { RelabelStep } from '../relabel/index.ts';
import type { FoundTarget } from '../targets/discovery/index.ts';

/** Those that test what discovery has given: no default of the job and no earlier step can have changed their labels. */
function exactStepsOf(steps: readonly RelabelStep[]): RelabelStep[] {
  const changesMeta = ({ action, target_label: target }: RelabelStep): boolean =>
    action.startsWith('label') || /^__meta_|\$/.test(target);
  const isExact = ({ action, regex, source_labels: names }: RelabelStep): boolean =>
    action === 'keep' && /^[\w;()-]*$/.test(regex) && names.every((name) => name.startsWith('__meta_'));
  const end = steps.findIndex(changesMeta);
  return steps.slice(0, end < 0 ? undefined : end).filter(isExact);
}

export function indexOfJobs<Job>(
  jobs: readonly Job[],
  stepsOf: (job: Job) => readonly RelabelStep[],
): (found: FoundTarget) => readonly Job[] {
  const described = jobs.map((job) => ({ job, steps: exactStepsOf(stepsOf(job)) }));
  const alike = Map.groupBy(described, ({ steps }) =>
    JSON.stringify(steps.map((step) => [step.source_labels, step.separator])),
  );
  const tables = Array.from(alike.values(), (all) => ({
    steps: all[0]?.steps ?? [],
    byText: Map.groupBy(all, ({ steps }) => steps.map(({ regex }) => regex.replaceAll(/[()]/g, '')).join()),
  }));
  if (tables.length === jobs.length) return () => jobs;
  return (found) =>
    tables.flatMap(({ steps, byText }) => {
      const texts = steps.map((step) => step.source_labels.map((name) => found.get(name)).join(step.separator));
      return byText.get(texts.join())?.map(({ job }) => job) ?? [];
    });
}
