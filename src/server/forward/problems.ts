// What the page Status says about forwarding. Only operators learn what a receiver has responded.
import type { Problem } from '../../api/index.ts';
import { minuteMs, secondMs } from '../../base/index.ts';
import {
  type EntryReport,
  type ForwardGap,
  type ForwardReport,
  type GapReason,
  receiverText,
  removedKeptMs,
} from '../../forward/index.ts';
import { hasTenant, type Tenants } from '../../model/index.ts';

const causes: Readonly<Record<GapReason, string>> = {
  crash: 'this node or its forwarding thread crashed',
  full: 'the queue was full',
  damaged: 'a part of the queue was damaged or missing',
  memory: 'they came faster than they could be queued',
  rejected: 'it rejected some',
  late: 'rules were evaluated late, so their results were out of order',
};

const timeText = (timeMs: number): string => new Date(timeMs).toISOString().replace(/\.\d+/, '');
const forShell = (word: string): string => (/^[\w./:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
const warning = (what: string, remedy: string): Problem => ({ level: 'warning', what, remedy });

function gapProblem({ entry, reason, fromMs, toMs }: ForwardGap, rejection: string | undefined, path: string): Problem {
  const [start, end] = [timeText(fromMs), timeText(toMs + secondMs)];
  const range = `--start=${start} --end=${end}`;
  const detail = reason === 'rejected' && rejection ? `. Its last rejection: ${rejection}` : '';
  return {
    level: 'warning',
    what: `The receiver ${entry} may lack samples from ${start} to ${end}, because ${causes[reason]}${detail}.`,
    remedy:
      'This note stays for a week. If the receiver accepts out-of-order samples, send them again. ' +
      'Narrow the selector if it should not get pushed samples:',
    line: `timbala forward ${forShell(entry)} '{__name__!="",job!="timbala"}' ${range} --config-file=${forShell(path)}`,
  };
}

function stateProblems({ name, delayMs, removedMs }: EntryReport, failure: string | undefined): Problem[] {
  if (removedMs !== undefined) {
    const remedy = `If that is a mistake, put it back by ${timeText(removedMs + removedKeptMs)}, and no sample is lost.`;
    return [warning(`The entry ${name} has left timbala.forward, so its receiver gets no samples.`, remedy)];
  }
  if (failure) {
    const remedy =
      'Check the receiver, and its entry in remote_write. Samples are queued, and the node retries automatically.';
    return [warning(`Forwarding to ${name} fails: ${failure}.`, remedy)];
  }
  if (delayMs < minuteMs) return [];
  const remedy = 'If this does not shrink, the receiver is too slow. Raise max_samples_per_send, or send fewer series.';
  return [warning(`Forwarding to ${name} is ${Math.floor(delayMs / minuteMs)} min behind.`, remedy)];
}

/** `path`: of the configuration file. */
export function forwardProblems(
  { entries, gaps, diskFailure }: ForwardReport,
  tenants: Tenants,
  path: string,
): Problem[] {
  const textOf = (failure: EntryReport['failure']): string | undefined =>
    failure && (tenants === 'all' ? receiverText(failure) : failure.reason);
  const problems = entries
    .filter(({ tenant }) => hasTenant(tenants, tenant))
    .flatMap((entry) => [
      ...stateProblems(entry, textOf(entry.failure)),
      ...gaps.filter((gap) => gap.entry === entry.name).map((gap) => gapProblem(gap, textOf(entry.rejection), path)),
    ]);
  if (!diskFailure) return problems;
  const remedy = 'Free some space, or check the disk. Until then, even a short outage of a receiver leaves a gap.';
  return [warning(`The queue for forwarding can't be written: ${diskFailure}.`, remedy), ...problems];
}
