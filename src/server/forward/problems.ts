// What the page Status says about forwarding. Only operators learn what a receiver has responded.
import type { ForwardingEntry, Problem } from '../../api/index.ts';
import { minuteMs, secondMs, timeText } from '../../base/index.ts';
import {
  type EntryReport,
  everySeries,
  type ForwardGap,
  type ForwardReport,
  type GapReason,
  type ReceiverFailure,
  receiverText,
  removedKeptMs,
  type RetriedFailure,
} from '../../forward/index.ts';
import { hasTenant, type Tenants } from '../../model/index.ts';

type TextOf = (failure: ReceiverFailure) => string;

const namedTargetsMax = 5;

const causes: Readonly<Record<GapReason, string>> = {
  crash: 'this node or its forwarding thread crashed',
  full: 'the queue was full',
  damaged: 'a part of the queue was damaged or missing',
  memory: 'they came faster than they could be queued',
  rejected: 'it rejected some',
  late: 'they were older than the last ones of their series, as when rules are evaluated late or a sender pushes out of order',
};

const delayRemedies: Readonly<Record<EntryReport['bottleneck'], string>> = {
  retries: 'Requests fail now and then, and are retried. Check the load and the limits of the receiver',
  memory: 'The memory of this node limits how much is sent at once. Raise --memory',
  'request-size': 'Each round of requests waits for the receiver. Raise queue_config.max_samples_per_send',
};

const forShell = (word: string): string => (/^[\w./:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
const warning = (what: string, remedy: string): Problem => ({ level: 'warning', what, remedy });

function causeOf({ reason, formerEntry, formerMember }: ForwardGap): string {
  if (formerEntry) return `it has replaced the entry ${formerEntry}, whose backlog was not sent`;
  return formerMember ? `the queue of the member ${formerMember} is gone` : causes[reason];
}

function gapProblem(gap: ForwardGap, { pushed }: EntryReport, rejection: string | undefined, path: string): Problem {
  const { entry, reason, selectors } = gap;
  const start = timeText(gap.fromMs);
  const end = timeText(gap.toMs + secondMs);
  const cause = causeOf(gap);
  const detail = reason === 'rejected' && rejection ? `. Its last rejection: ${rejection}` : '';
  const remedy = [
    reason === 'rejected' ? 'It may have stored the rest of each request. Fix the cause first.' : [],
    'If the receiver accepts out-of-order samples, this command fills the gap, and ends this warning.',
    selectors || pushed ? [] : 'It also sends pushed samples of that time.',
    'Most samples then arrive twice, and VictoriaMetrics stores those duplicates unless it deduplicates.',
    'To end the warning without sending, add --dismiss.',
  ];
  const words = [entry, ...(selectors ?? [everySeries])].map(forShell).join(' ');
  const range = `--start=${start} --end=${end}`;
  return {
    level: 'warning',
    what: `The receiver ${entry} may lack samples from ${start} to ${end}, because ${cause}${detail}.`,
    remedy: remedy.flat().join(' '),
    line: `timbala forward ${words} ${range} --config-file=${forShell(path)}`,
  };
}

function failureRemedy({ blame, areOthersAccepted, response }: RetriedFailure): string {
  const queued = 'Samples are queued, and the node retries automatically.';
  if (blame === 'rate') return `Raise the receiver's limit, or lower max_samples_per_send. ${queued}`;
  if (areOthersAccepted && blame === 'outage') {
    const way = 'If the receiver is healthy but fails on certain series, drop those with write_relabel_configs.';
    return `The receiver accepts other samples, so check whether one of its shards or backends is down. ${queued} ${way}`;
  }
  if (areOthersAccepted) return 'The receiver accepts other samples. If it keeps refusing these, they become a gap.';
  const check = `Check the receiver, and its entry in remote_write. ${queued}`;
  if (blame === 'setup') return check;
  const doubt = 'The response does not show that the samples are at fault, so they are kept.';
  const way = 'If they are too old for the receiver, set queue_config.sample_age_limit to go on without them.';
  if (blame === 'outage') return response === '' ? check : `${check} ${way}`;
  return blame === 'size' ? `${check} ${doubt}` : `${check} ${doubt} ${way}`;
}

function stateProblems(entry: EntryReport, textOf: TextOf): Problem[] {
  const { name, delayMs, removedMs, failure, metadataFailure, orderRefusal, seemsLoop } = entry;
  if (removedMs !== undefined) {
    const remedy = `If that is a mistake, put it back by ${timeText(removedMs + removedKeptMs)}, and no sample is lost.`;
    return [warning(`The entry ${name} has left timbala.forward, so its receiver gets no samples.`, remedy)];
  }
  if (failure) {
    const targets = failure.selectors?.slice(0, namedTargetsMax).join(', ');
    const refused = targets ? ` The refused samples include those of ${targets}.` : '';
    return [warning(`Forwarding to ${name} fails: ${textOf(failure)}.${refused}`, failureRemedy(failure))];
  }
  const problems: Problem[] = [];
  if (delayMs >= minuteMs) {
    const remedy = `${delayRemedies[entry.bottleneck]}, or send fewer series with write_relabel_configs.`;
    problems.push(warning(`Forwarding to ${name} is ${Math.floor(delayMs / minuteMs)} min behind.`, remedy));
  }
  if (seemsLoop) {
    const remedy =
      'If the receiver writes back to this node through another program, end that loop. A sender of old samples does no harm.';
    problems.push(warning(`Nearly all samples for ${name} are no newer than those that it has got already.`, remedy));
  }
  if (orderRefusal) {
    const what = `The receiver ${name} refuses samples that are out of order: ${textOf(orderRefusal)}.`;
    const remedy =
      'After an outage, it would reject the backlogs of all members but one. ' +
      'Set its out_of_order_time_window to the longest outage that it should survive.';
    problems.push(warning(what, remedy));
  }
  if (metadataFailure) {
    const remedy = 'Samples are not affected. If the receiver needs no metadata, set metadata_config.send to false.';
    problems.push(warning(`Requests to ${name} that have only metadata fail: ${textOf(metadataFailure)}.`, remedy));
  }
  return problems;
}

/** `path`: of the configuration file. */
export function forwardProblems(
  { entries, gaps, diskFailure }: ForwardReport,
  tenants: Tenants,
  path: string,
): Problem[] {
  const textOf: TextOf = (failure) => (tenants === 'all' ? receiverText(failure) : failure.reason);
  const problems = entries
    .filter(({ tenant }) => hasTenant(tenants, tenant))
    .flatMap((entry) => [
      ...stateProblems(entry, textOf),
      ...gaps
        .filter((gap) => gap.entry === entry.name)
        .map((gap) => gapProblem(gap, entry, entry.rejection && textOf(entry.rejection), path)),
    ]);
  if (!diskFailure) return problems;
  const remedy = 'Free some space, or check the disk. Until then, even a short outage of a receiver leaves a gap.';
  return [warning(`The queue for forwarding can't be written: ${diskFailure}.`, remedy), ...problems];
}

/** The entries of these tenants, whether they have a problem or not. */
export const shownEntries = (
  entries: readonly EntryReport[],
  { outageMsMax }: ForwardReport,
  tenants: Tenants,
): ForwardingEntry[] =>
  entries
    .filter(({ tenant }) => hasTenant(tenants, tenant))
    .map(({ name, pushed, failure, delayMs, acceptedAgoMs, counts: { sent, rejected, ...unsentCounts } }) => ({
      name,
      pushed,
      state: failure ? 'failing' : delayMs >= minuteMs ? 'behind' : acceptedAgoMs === undefined ? 'waiting' : 'working',
      delayMs,
      acceptedAgoMs: acceptedAgoMs === undefined ? null : Math.round(acceptedAgoMs),
      sentCount: sent,
      rejectedCount: rejected,
      unsentCounts,
      outageMsMax: outageMsMax ?? null,
    }));
