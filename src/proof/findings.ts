// What a comparison has found, and its page. A metric or a rule counts once in each row, with the worst outcome of that row's times.
import { count, tableRows } from '../base/index.ts';
import type { ComparedTime } from './extent.ts';

/** Whether both sides show the same scrapes at a time, or each has made its own. */
export type Period = 'same samples' | 'scraped apart';
export type Subject = 'metric' | 'rule' | 'target' | 'day';

/** From the worst to the best, in the words of the page. */
const outcomes = [
  'different',
  'unanswered',
  'with more data in Timbala',
  'equal',
  'within 5 %',
  'empty on both sides',
  'not judged',
] as const;
export type Likeness = (typeof outcomes)[number];

export interface Discrepancy {
  readonly subject: Subject;
  readonly name: string;
  /** Undefined: at any time. */
  readonly timeMs?: number | undefined;
  readonly outcome: 'different' | 'unanswered';
  readonly what: string;
  /** Shows it on both sides. */
  readonly query?: string | undefined;
}

/** How many problems the page lists by default. */
const listedMax = 20;
const subjects: readonly Subject[] = ['day', 'target', 'metric', 'rule'];
const dates = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric', timeZone: 'UTC' });
export const dateText = (timeMs: number): string => dates.format(timeMs);
const momentText = (timeMs: number): string => `${dateText(timeMs)}, ${new Date(timeMs).toISOString().slice(11, 16)}`;

export class Findings {
  /** The first of each subject and name, unless a difference follows a failure. */
  readonly #problems = new Map<string, Discrepancy>();
  readonly #rows = new Map<Period, { readonly timesMs: number[]; readonly of: Map<Subject, Map<string, Likeness>> }>();
  /** The rules that some time could not judge, by the reason. */
  readonly #excuses = new Map<string, Set<string>>();
  readonly notes = new Set<string>();
  /** Why the comparison has ended early. */
  interruption: string | undefined;

  noteTime(period: Period, timeMs: number): void {
    this.#rows.getOrInsert(period, { timesMs: [], of: new Map() }).timesMs.push(timeMs);
  }

  noteOutcome(period: Period, subject: Subject, name: string, outcome: Likeness): void {
    const known = this.#rows.get(period)?.of.getOrInsert(subject, new Map());
    if (outcomes.indexOf(outcome) <= outcomes.indexOf(known?.get(name) ?? outcome)) known?.set(name, outcome);
  }

  noteExcuse(rule: string, reason: string): void {
    this.#excuses.getOrInsert(reason, new Set()).add(rule);
  }

  noteProblem(problem: Discrepancy): void {
    const key = `${problem.subject} ${problem.name}`;
    if (this.#problems.get(key)?.outcome !== 'different') this.#problems.set(key, problem);
  }

  problemsOf(outcome: Discrepancy['outcome']): Discrepancy[] {
    const found = [...this.#problems.values()].filter((each) => each.outcome === outcome);
    return found.sort((a, b) => subjects.indexOf(a.subject) - subjects.indexOf(b.subject));
  }

  get metricsCount(): number {
    return new Set(this.#rows.values().flatMap(({ of }) => of.get('metric')?.keys() ?? [])).size;
  }

  /** The verdict, as the first line of the page. */
  #headline(sides: string): string {
    const differing = Map.groupBy(this.problemsOf('different'), ({ subject }) => subject);
    const parts = [...differing].map(([subject, { length }]) =>
      subject === 'metric'
        ? `${length.toLocaleString('en')} of ${count(this.metricsCount, subject)}`
        : count(length, subject),
    );
    if (parts.length > 0) return `${sides} differ in ${new Intl.ListFormat('en').format(parts)}.`;
    const isWhole = !this.interruption && this.problemsOf('unanswered').length === 0 && this.metricsCount > 0;
    return isWhole ? `${sides} agree in ${count(this.metricsCount, 'metric')}.` : `${sides} were not fully compared.`;
  }

  page(foreignName: string, { startMs, endMs, days }: ComparedTime, listsAll: boolean): string {
    const rows = [...this.#rows].map(([period, { timesMs, of }]) => [
      [...new Set([Math.min(...timesMs), Math.max(...timesMs)].map(dateText))].join('–'),
      period,
      ...(['metric', 'rule'] as const).map((subject) => tallyText([...(of.get(subject)?.values() ?? [])])),
    ]);
    const problems = [...this.problemsOf('different'), ...this.problemsOf('unanswered')];
    const listed = listsAll ? problems : problems.slice(0, listedMax);
    const timesCount = this.#rows.values().reduce((sum, { timesMs }) => sum + timesMs.length, 0);
    const judged = this.#rows.get('same samples')?.of.get('rule');
    const excuses = [...this.#excuses].flatMap(([reason, rules]) => {
      const { length } = [...rules].filter((rule) => (judged?.get(rule) ?? 'not judged') === 'not judged');
      return length > 0 ? `Not compared: ${count(length, 'rule')} ${reason}.` : [];
    });
    const paragraphs = [
      [this.#headline(`${foreignName} and Timbala`)],
      rows.length > 0 ? tableRows([['', '', 'metrics', 'rules'], ...rows]) : [],
      [
        ...listed.flatMap(({ name, timeMs, what, query }) => [
          `${name}${timeMs === undefined ? '' : `, ${momentText(timeMs)}`}: ${what}`,
          ...(query === undefined ? [] : [`  ${query}`]),
        ]),
        ...(problems.length > listed.length
          ? [`And ${problems.length - listed.length} more, which --series lists.`]
          : []),
      ],
      [
        `Range: ${momentText(startMs)} to ${momentText(endMs)} UTC.`,
        this.interruption === undefined
          ? `Compared: the scrapes of ${count(days.length, 'day')}, and all metrics in the hour before ${count(timesCount, 'time')}.`
          : `Ended early: ${this.interruption}`,
        ...excuses,
        ...this.notes,
      ],
    ].filter(({ length }) => length > 0);
    // Control characters in labels and errors would be commands to a terminal.
    return paragraphs.map((lines) => lines.map((line) => `${line.replaceAll(/\p{Cc}/gu, ' ')}\n`).join('')).join('\n');
  }
}

function tallyText(all: readonly Likeness[]): string {
  const counts = Map.groupBy(all, (outcome) => outcome);
  const parts = outcomes.flatMap((outcome) => {
    const { length = 0 } = counts.get(outcome) ?? {};
    return length > 0 ? `${length.toLocaleString('en')} ${outcome}` : [];
  });
  return parts.join(', ') || 'none';
}
