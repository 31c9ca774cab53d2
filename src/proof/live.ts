// Whether Timbala receives what the foreign side receives, and evaluates its rules. History can't show that, because imported samples hide
// what Timbala fails to scrape. Each side is asked at its own time, so their clocks need not agree.
import { count, hourMs, minuteMs } from '../base/index.ts';
import { Matcher } from '../model/index.ts';
import { type Clock, sleepUnlessAborted } from '../ports/index.ts';
import type { Findings } from './findings.ts';
import { type Difference, doubledIn, labelsIn, seriesText } from './metric-proof.ts';
import { selectorOf, type Side } from './side.ts';
import type { MetricSlice, ProofSides } from './sides.ts';

interface ListedRule {
  readonly type: string;
  readonly name: string;
  readonly query: string;
  readonly duration?: number;
  readonly health: string;
  readonly lastError?: string;
}

export const watchedMs = 2 * minuteMs;
const stateLabel = 'alertstate';

/** Returns how many healthy rules the foreign side has. `onStep` gets the finished fraction of the metrics. */
export async function proveLive(
  sides: ProofSides,
  findings: Findings,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  onStep: (fraction: number) => void,
): Promise<number> {
  // Only after this wait are Timbala's samples of the last two minutes newer than every import.
  await sleepUnlessAborted(clock, watchedMs, signal);
  const around = { startMs: clock.nowMs() - hourMs, endMs: clock.nowMs() + hourMs };
  const slices = (await findings.attempt('The list of metrics', undefined, () => sides.metrics(around))) ?? [];
  for (const [at, slice] of slices.entries()) {
    if (findings.earlyEnd !== undefined) return 0;
    // This one holds the timers of an evaluator, and is no result.
    if (slice.metric === 'ALERTS_FOR_STATE') continue;
    const ask = () => sides.firstIn(slice, Infinity, (part) => compareReceived(sides, findings, part));
    const difference = await findings.attempt(slice.metric, undefined, ask);
    if (difference) findings.add(slice.metric, difference);
    onStep(at / slices.length);
  }
  return (await findings.attempt('The list of rules', undefined, () => compareRules(sides, findings))) ?? 0;
}

async function compareReceived(
  sides: ProofSides,
  findings: Findings,
  slice: MetricSlice,
): Promise<Difference | undefined> {
  const { foreign, timbala, pairing } = sides;
  // An alert that fires there may still be pending here, because its timer has started later.
  const isAlert = slice.metric === 'ALERTS';
  const selector = selectorOf([...slice.foreign, ...(isAlert ? [new Matcher(stateLabel, '=', 'firing')] : [])]);
  const seriesOf = async (side: Side, query: string) =>
    labelsIn(await side.query({ query: isAlert ? `group without (${stateLabel}) (${query})` : query }));
  const theirs = await seriesOf(
    foreign,
    `count_over_time(${selector}[1m]) and count_over_time(${selector}[1m] offset 1m)`,
  );
  if (theirs.length === 0) return undefined;
  findings.metrics.add(slice.metric);
  const relatives = selectorOf([...slice.timbala, ...pairing.matchersForRelatives(theirs)]);
  const all = pairing.pair(theirs, await seriesOf(timbala, `count_over_time(${relatives}[${watchedMs}ms])`));
  const silent = all.filter(({ copies }) => copies.length === 0).flatMap(({ servers }) => servers.slice(0, 1));
  if (!silent[0]) return doubledIn(sides, slice.metric, all);
  const more = silent.length > 1 ? ` and ${silent.length - 1} more series` : '';
  return { what: `Timbala gets no samples of ${seriesText(slice.metric, silent[0])}${more}` };
}

/** Rules are known by their type and name, because a move may change their groups and expressions. */
async function compareRules({ foreign, timbala }: ProofSides, findings: Findings): Promise<number> {
  type Listing = { readonly groups?: readonly { readonly rules?: readonly ListedRule[] }[] | null } | undefined;
  const byName = (listing: Listing) =>
    Map.groupBy(
      listing?.groups?.flatMap(({ rules = [] }) => rules) ?? [],
      ({ type, name }) => `The ${type} rule ${name}`,
    );
  // Thanos lists a rule once for each server that evaluates it.
  const healthyCountOf = (rules: readonly ListedRule[]): number =>
    new Set(rules.filter(({ health }) => health === 'ok').map(({ query, duration = 0 }) => `${duration} ${query}`))
      .size;
  const theirs = byName(await foreign.askIfKnown<Listing>('rules', { exclude_alerts: 'true' }));
  const ours = byName(await timbala.ask<Listing>('rules', { exclude_alerts: 'true' }));
  let rulesCount = 0;
  for (const [subject, rules] of theirs) {
    const wantedCount = healthyCountOf(rules);
    const own = ours.get(subject) ?? [];
    rulesCount += wantedCount;
    if (healthyCountOf(own) >= wantedCount) continue;
    const sick = own.find(({ health }) => health !== 'ok');
    const lack = own.length === 0 ? 'it' : `${count(wantedCount - healthyCountOf(own), 'rule')} of this name`;
    const state = sick?.lastError ? `it fails in Timbala: ${sick.lastError}` : 'Timbala has not evaluated it yet';
    findings.add(subject, { what: sick ? state : `Timbala has not loaded ${lack}` });
  }
  return rulesCount;
}
