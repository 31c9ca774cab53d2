// A real Prometheus and a real node get the same samples and the same edits of their rule files. In each *round* one thing happens to
// each team. Then each recorded series, each series of ALERTS and the notifications of each alert must go through the same states on both.
//
// Times are not compared, because groups have other slots there. A round lasts until both are at rest, so a busy machine only needs longer.
// Two differences are allowed (docs/operating/rules.md). If a rule has only moved, nothing must change on the node. And if the node has
// filled in slots that it had skipped, a change may show there, be gone at the slot after them, and come again.
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { minuteMs, secondMs, SeededRandom } from '../../../src/base/index.ts';
import { oneSample } from '../../fixtures/server/node.ts';
import { write } from '../../backups/support.ts';
import { removeDirectory, temporaryDirectory } from '../../support/processes.ts';
import { absent, type Course, Ruler } from './ruler.ts';
import { type Change, hosts, Team } from './team.ts';

export interface Plan {
  readonly seed: number;
  readonly teamsCount: number;
  /** In each, one of five teams has a change of its load, and the others an edit. */
  readonly roundsCount: number;
  /** Up to three more rounds follow while fewer kinds of change than this have been tried. */
  readonly kindsCount?: number;
  /** The shorter of the two intervals. */
  readonly shortSeconds: number;
}

export interface Outcome {
  readonly differences: string[];
  /** How often each kind of change was tried. */
  readonly counts: Map<string, number>;
  /** Of the courses: those with a change that both have, and those that only Prometheus has interrupted at a move. */
  readonly courses: { agreed: number; interrupted: number };
}

type Courses = ReadonlyMap<string, Course>;

const roundMsMax = 3 * minuteMs;

/** `changes`: by team. `skippingTeams`: those with a group that the node has skipped slots of. */
function compare(
  ours: Courses,
  theirs: Courses,
  changes: ReadonlyMap<string, Change>,
  skippingTeams: readonly string[],
): Omit<Outcome, 'counts'> {
  const differences = [] as string[];
  const courses = { agreed: 0, interrupted: 0 };
  for (const [key, { team }] of new Map([...ours, ...theirs])) {
    const got = ours.get(key)?.states ?? [absent];
    const reference = theirs.get(key)?.states ?? [absent];
    const { what, isMove } = changes.get(team) ?? assert.fail(`${key} belongs to no team`);
    const expected = isMove ? [...new Set([reference[0], reference.at(-1)])] : reference;
    const hasOnlyRepeated = isDeepStrictEqual([...new Set(got)], expected) && got.at(-1) === expected.at(-1);
    if (!isDeepStrictEqual(got, expected) && !(hasOnlyRepeated && skippingTeams.includes(team)))
      differences.push(`${what}: ${key}: ${got.join(', ')}; in Prometheus ${reference.join(', ')}`);
    else if (reference.length > 1) courses[isMove ? 'interrupted' : 'agreed']++;
  }
  return { differences, courses };
}

class Comparison {
  readonly #plan: Plan;
  readonly #directory: string;
  readonly #rulers: readonly Ruler[];
  readonly #teams: readonly Team[];
  #paths: readonly string[] = [];
  readonly #random: SeededRandom;

  /** `rulers`: the node, and Prometheus. */
  constructor(plan: Plan, directory: string, rulers: readonly Ruler[]) {
    const random = new SeededRandom(plan.seed);
    this.#plan = plan;
    this.#directory = directory;
    this.#rulers = rulers;
    this.#teams = Array.from({ length: plan.teamsCount }, (_, i) => new Team(`t${i}`, random, plan.shortSeconds));
    this.#random = random;
    // So the teams differ, and some have something to put back.
    for (const [index, team] of this.#teams.entries()) team.edit(index);
  }

  async run(onRound: (outcome: Outcome) => void): Promise<Outcome> {
    const outcome: Outcome = { differences: [], counts: new Map(), courses: { agreed: 0, interrupted: 0 } };
    const start = { what: 'the start', isMove: false };
    let restMs = await this.#round(new Map(this.#teams.map(({ name }) => [name, start])), Date.now(), outcome);
    const { roundsCount, kindsCount = 0 } = this.#plan;
    for (let round = 0; round < roundsCount + (outcome.counts.size < kindsCount ? 3 : 0); round++) {
      let turn = this.#random.below(100);
      const changeOf = (team: Team, index: number): Change =>
        (index + round) % 5 === 4 ? team.changeLoad() : (team.putBack() ?? team.edit(turn++));
      const changes = new Map(this.#teams.map((team, index) => [team.name, changeOf(team, index)]));
      for (const { what } of changes.values()) outcome.counts.set(what, (outcome.counts.get(what) ?? 0) + 1);
      restMs = await this.#round(changes, restMs, outcome);
      onRound(outcome);
    }
    return outcome;
  }

  /** Both were at rest at `startMs`. Returns the time at which they are so again. */
  async #round(changes: ReadonlyMap<string, Change>, startMs: number, outcome: Outcome): Promise<number> {
    for (const ruler of this.#rulers) ruler.forgetNotifications();
    const node = this.#rulers[0] as Ruler;
    const earlierSkips = await node.skips();
    await this.#apply();
    // Longer than a removal waits, and than any step from one rule to the next.
    const restMs = (2 * (this.#plan.shortSeconds + 1) + 2) * secondMs;
    const appliedMs = Date.now();
    let last: Courses[] = [];
    let changedMs: number = appliedMs;
    for (;;) {
      await sleep(secondMs);
      assert.ok(Date.now() < appliedMs + roundMsMax, 'the rules do not come to rest');
      const endMs = Math.min(...(await Promise.all(this.#rulers.map((ruler) => ruler.evaluatedUntilMs()))));
      if (endMs < appliedMs) continue;
      const all = await Promise.all(this.#rulers.map((ruler) => ruler.courses(startMs, endMs)));
      if (!isDeepStrictEqual(all, last)) [last, changedMs] = [all, endMs];
      const skippingTeams = [...(await node.skips())].flatMap(([line, team]) => (earlierSkips.has(line) ? [] : team));
      const { differences, courses } = compare(all[0] as Courses, all[1] as Courses, changes, skippingTeams);
      // What is only late gets more time.
      if (endMs < changedMs + (differences.length > 0 ? 3 : 1) * restMs) continue;
      outcome.differences.push(...differences);
      outcome.courses.agreed += courses.agreed;
      outcome.courses.interrupted += courses.interrupted;
      return endMs;
    }
  }

  async #apply(): Promise<void> {
    const files = this.#teams.flatMap((team) => [...team.files]);
    const pathOf = (name: string): string => join(this.#directory, 'rules', name);
    const draftOf = (name: string): string => `${pathOf(name)}.draft`;
    // The node also reads its files unasked, so they change as nearly at once as possible.
    for (const [name, content] of files) {
      mkdirSync(dirname(pathOf(name)), { recursive: true });
      writeFileSync(draftOf(name), JSON.stringify(content));
    }
    const paths = files.map(([name]) => pathOf(name));
    for (const [name] of files) renameSync(draftOf(name), pathOf(name));
    for (const path of this.#paths) if (!paths.includes(path)) rmSync(path);
    this.#paths = paths;
    // Ahead of time, so that no rule can look before they have arrived.
    const timeMs = Date.now() + secondMs;
    const samples = this.#teams.flatMap(({ name: team, loads }) =>
      hosts.map((host, index) => oneSample({ __name__: 'load', host, team }, timeMs, loads[index] ?? 0)),
    );
    await Promise.all(this.#rulers.flatMap((ruler) => [ruler.reload(), write(ruler.url, ...samples)]));
  }
}

export async function compareEdits(plan: Plan, onRound = (_outcome: Outcome): void => {}): Promise<Outcome> {
  const directory = temporaryDirectory('edits');
  const rulers: Ruler[] = [];
  try {
    for (const kind of ['timbala', 'prometheus'] as const) rulers.push(await Ruler.start(kind, directory));
    return await new Comparison(plan, directory, rulers).run(onRound);
  } finally {
    await Promise.all(rulers.map((ruler) => ruler.stop()));
    removeDirectory(directory);
  }
}
