// `timbala compare --prometheus`: shows that Timbala has what a Prometheus, Thanos, Mimir or VictoriaMetrics has, and gives the same
// results. That *foreign* side gets only the credentials in its own URL.
import { errorText, hourMs, TimbalaError } from '../base/index.ts';
import { parseExpression, PromqlParseError } from '../promql/parse/index.ts';
import { nodeAt, tenantNode } from '../client/index.ts';
import type { Clock, ProgressDisplay } from '../ports/index.ts';
import { type ComparedTime, findExtent, offBeat } from './extent.ts';
import { dateText, Findings, type Likeness, type Discrepancy } from './findings.ts';
import { type Difference, type Excuse, type Hour, Questions } from './questions.ts';
import { findScope } from './scope.ts';
import { type Interval, Side, Unanswered } from './side.ts';

export interface ProofOrder {
  /** Has only the credentials that the user has written into it. */
  readonly foreignAddress: string;
  readonly httpAddress: string;
  readonly tenant?: string | undefined;
  readonly startMs: number;
  readonly endMs: number;
  /** True: all differences are listed. */
  readonly namesAll: boolean;
}

export interface ProofPorts {
  readonly clock: Clock;
  readonly progress: ProgressDisplay;
  readonly print: (text: string) => void;
}

type Verdict = Likeness | Difference | Excuse | undefined;
type Place = Pick<Discrepancy, 'subject' | 'name' | 'timeMs'>;

interface RuleGroups {
  readonly groups?: readonly { readonly name: string; readonly rules?: readonly { name: string; query: string }[] }[];
}

const timesCount = 6;
/** Each evaluator writes these with its own timers. */
const alertStates = ['ALERTS', 'ALERTS_FOR_STATE'];
/** Prometheus 2 also counts a sample exactly at the start of a range. So a difference must also show this much later. */
const secondLookMs = 123;

/** Throws SAMPLES_DIFFER or COMPARE_INCOMPLETE, after it has printed its page if there is anything to show. */
export async function compareWithPrometheus(command: ProofOrder, ports: ProofPorts): Promise<void> {
  const { clock, print, progress } = ports;
  const foreignNode = nodeAt(command.foreignAddress, {});
  const foreign = new Side(foreignNode, clock, 'put NAME:PASSWORD@ or ?token_file=FILE into the URL of --prometheus');
  const timbala = new Side(await tenantNode(command), clock, 'give --key-file, or a token with the role read');
  const extent = await findExtent(foreign, timbala, command, clock.nowMs());
  // Others claim the version of a Prometheus too, but only Prometheus shows a configuration.
  const config = (await foreign.askIfKnown<{ yaml?: string }>('status/config'))?.yaml || undefined;
  const build = config && (await foreign.askIfKnown<{ version?: string }>('status/buildinfo'));
  const name = config ? 'Prometheus' : foreignNode.host;
  const scope = await findScope(foreign, timbala, extent, config);
  const findings = new Findings();
  const run = new Run(foreign, new Questions(foreign, timbala, scope, name), findings, progress);
  await run.compare(extent).finally(() => progress.end());

  if (extent.isCut) findings.notes.add('Not compared: earlier days, which Timbala does not retain.');
  if (scope.timbala.length > 1) findings.notes.add(`Left out as other sites, by: ${scope.timbala.slice(1).join(', ')}`);
  if (scope.ignoredNames.length > 0) findings.notes.add(`Ignored labels: ${scope.ignoredNames.join(', ')}.`);
  const version = build ? /^\d+\.\d+/.exec(build.version ?? '')?.[0] : undefined;
  print(findings.page(version ? `${name} ${version}` : name, extent, command.namesAll));
  if (findings.problemsOf('different').length > 0)
    throw new TimbalaError(
      'SAMPLES_DIFFER',
      'see above. docs/operating/replace-prometheus.md explains the usual causes',
    );
  if (findings.interruption || findings.problemsOf('unanswered').length > 0)
    throw new TimbalaError('COMPARE_INCOMPLETE', 'some queries had no result; see above, and run the command again');
  if (findings.metricsCount === 0)
    throw new TimbalaError('COMPARE_INCOMPLETE', 'no metric was compared; choose another time with --start and --end');
}

/** Evenly spread, and the last at the end. */
function hoursOf({ startMs, endMs }: Interval): Interval[] {
  const lengthMs = Math.min(hourMs, endMs - startMs);
  const stepMs = (endMs - startMs - lengthMs) / (timesCount - 1);
  const endsMs = new Set(
    Array.from({ length: timesCount }, (_, i) => offBeat(Math.round(startMs + lengthMs + i * stepMs))),
  );
  return [...endsMs].map((timeMs) => ({ startMs: timeMs - lengthMs, endMs: timeMs }));
}

class Run {
  readonly #foreign: Side;
  readonly #questions: Questions;
  readonly #findings: Findings;
  readonly #progress: ProgressDisplay;
  /** The expressions that Timbala can parse, by the group and name of their rule. */
  readonly #rules = new Map<string, string>();

  constructor(foreign: Side, questions: Questions, findings: Findings, progress: ProgressDisplay) {
    this.#foreign = foreign;
    this.#questions = questions;
    this.#findings = findings;
    this.#progress = progress;
  }

  async compare(extent: ComparedTime): Promise<void> {
    const hours = hoursOf(extent);
    const show = (done: number, what: string): void => this.#progress.show({ share: done / (hours.length + 1), what });
    try {
      await this.#attempt({ subject: 'rule', name: 'The list of rules' }, () => this.#readRules());
      for (const [at, day] of extent.days.entries()) {
        const name = dateText(day.startMs);
        show(at / extent.days.length, name);
        await this.#attempt({ subject: 'day', name }, () => this.#questions.day(day));
      }
      for (const [at, hour] of hours.entries()) {
        await this.#attempt({ subject: 'metric', name: 'All metrics', timeMs: hour.endMs }, () =>
          this.#compareHour(hour, (share) => show(1 + at + share, `time ${at + 1} of ${hours.length}`)),
        );
      }
    } catch (error) {
      if (!(error instanceof Unanswered)) throw error;
      this.#findings.interruption = `three requests in a row have failed. ${errorText(error)}`;
    }
  }

  async #readRules(): Promise<undefined> {
    const { groups = [] } = (await this.#foreign.askIfKnown<RuleGroups>('rules')) ?? {};
    if (groups.length === 0) this.#findings.notes.add(`Not compared: rules, because ${this.#foreign.url} lists none.`);
    for (const group of groups) {
      for (const [at, { name: own, query }] of (group.rules ?? []).entries()) {
        const name = `${own} (rule ${at + 1} of ${group.name})`;
        try {
          parseExpression(query);
          this.#rules.set(this.#rules.has(name) ? `${name} #${this.#rules.size}` : name, query);
        } catch (error) {
          if (!(error instanceof PromqlParseError)) throw error;
          const what = `Timbala refuses this rule: ${errorText(error)}`;
          this.#findings.noteProblem({ subject: 'rule', name, outcome: 'different', what, query });
        }
      }
    }
  }

  async #compareHour(interval: Interval, onShare: (share: number) => void): Promise<undefined> {
    const [questions, findings, timeMs] = [this.#questions, this.#findings, interval.endMs];
    const period = await questions.periodOf(interval);
    if (!period) return void findings.notes.add(`Not compared: a time on ${dateText(timeMs)} without any scrapes.`);
    const hour = { ...interval, period };
    findings.noteTime(period, timeMs);
    for (const target of await questions.lostTargets(hour)) {
      const what = 'this target was up for the whole hour, but is not up in Timbala';
      findings.noteProblem({
        subject: 'target',
        name: `${target}`,
        timeMs,
        outcome: 'different',
        what,
        query: `up${target}`,
      });
    }
    const names = await this.#foreign.metricNames(hour);
    if (names.some((name) => alertStates.includes(name)))
      findings.notes.add(`Not compared: ${alertStates.join(' and ')}, which depend on when each side has started.`);
    const metrics = names.filter((name) => !alertStates.includes(name));
    const work = [
      ...metrics.map((name) => ['metric', name, (at: Hour) => questions.metric(name, at)] as const),
      ...this.#rules.entries().map(([name, query]) => ['rule', name, (at: Hour) => questions.rule(query, at)] as const),
    ];
    const later = { ...hour, startMs: hour.startMs + secondLookMs, endMs: timeMs + secondLookMs };
    for (const [at, [subject, name, ask]] of work.entries()) {
      onShare(at / work.length);
      const outcome = await this.#attempt({ subject, name, timeMs }, async () => {
        const verdict = await ask(hour);
        return typeof verdict === 'object' && 'what' in verdict ? ask(later) : verdict;
      });
      if (outcome) findings.noteOutcome(period, subject, name, outcome);
    }
  }

  /** Notes a difference or a failure. Throws Unanswered if the comparison must end. */
  async #attempt(place: Place, ask: () => Promise<Verdict>): Promise<Likeness | undefined> {
    try {
      const verdict = await ask();
      if (typeof verdict !== 'object') return verdict;
      if ('what' in verdict) this.#findings.noteProblem({ ...place, ...verdict, outcome: 'different' });
      else this.#findings.noteExcuse(place.name, verdict.reason);
      return 'what' in verdict ? 'different' : 'not judged';
    } catch (error) {
      if (!(error instanceof Unanswered) || error.side.isFailing) throw error;
      this.#findings.noteProblem({ ...place, outcome: 'unanswered', what: errorText(error) });
      return 'unanswered';
    }
  }
}
