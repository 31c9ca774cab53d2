// Warns while a retention that was shortened hides stored samples, because the grace period helps only an operator who notices. Retention
// that merely advances with the clock has at most two days of samples in that period. The texts name no selector and no tenant.
import type { Problem, StorageStatusPage } from '../../api/index.ts';
import { dayMs, dayText, retentionText } from '../../base/index.ts';
import { type SettingSource, whereLimitsChange } from '../../model/index.ts';

const usualMsMax = 3 * dayMs;

export interface HidingFacts {
  readonly retention: Pick<StorageStatusPage['retention'], 'timeMs' | 'horizonMs' | 'removedBeforeMs' | 'entries'>;
  /** Of all samples on this node, also hidden ones. */
  readonly oldestMs: number;
  readonly limitsSource: SettingSource;
  /** Of the entries for all tenants, in the order of their file. */
  readonly keepsMs: readonly number[];
  /** Undefined on a single node. `retentionSetBy`: empty while no member has set it. */
  readonly cluster: { readonly retentionSetBy: string } | undefined;
}

/** In whole days, so that the members of a cluster have the same problem. */
const ifMeant = 'If this is intended, do nothing: the warning clears when they are deleted.';

export function hidingProblems({ retention, oldestMs, limitsSource, keepsMs, cluster }: HidingFacts): Problem[] {
  const isUnusual = (hiddenBeforeMs: number, removedBeforeMs: number | null): boolean =>
    hiddenBeforeMs - Math.max(oldestMs, removedBeforeMs ?? -Infinity) > usualMsMax;
  const problems: Problem[] = [];
  const { timeMs, horizonMs, removedBeforeMs, entries } = retention;
  if (timeMs !== null && horizonMs !== null && isUnusual(horizonMs, removedBeforeMs)) {
    const nodes = cluster ? 'every member that has this setting' : 'the node';
    const setter = cluster?.retentionSetBy ? `, as ${cluster.retentionSetBy} has set it,` : '';
    problems.push({
      level: 'warning',
      what:
        `The retention of ${retentionText(timeMs)}${setter} hides the stored samples before ${dayText(horizonMs)}. ` +
        'They are deleted after a day.',
      remedy:
        `To keep them, restart ${nodes} with a longer --retention before then (the default is 10y), ` +
        `or correct a wrong clock. ${cluster ? 'Removing the flag is not enough. ' : ''}${ifMeant}`,
    });
  }
  // The command has shown what an entry hides, and has asked.
  if (limitsSource === 'command') return problems;
  const [shortest] = entries
    .filter((entry) => isUnusual(entry.hiddenBeforeMs, entry.removedBeforeMs))
    .sort((a, b) => a.keepMs - b.keepMs);
  if (shortest) {
    const at = shortest.tenant === null ? ['retention', `${keepsMs.indexOf(shortest.keepMs)}`] : ['tenants'];
    const where = whereLimitsChange(limitsSource, at);
    const everywhere = cluster
      ? ' Do so on every member that has this setting, because the most recently changed file applies to the whole cluster.'
      : '';
    problems.push({
      level: 'warning',
      what:
        `A retention of ${retentionText(shortest.keepMs)} in the limits hides the samples of ${shortest.match ? 'some' : 'all'} series ` +
        `before ${dayText(shortest.hiddenBeforeMs)}. They are deleted after a day or two.`,
      remedy: `To keep them, correct "keep" ${where} within a day.${everywhere} ${ifMeant}`,
    });
  }
  return problems;
}
