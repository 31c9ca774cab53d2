// Courses of faults over a cluster under load, and what has to hold in the end. Each is run by `main.ts`; the brief ones in CI too.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { protocol } from '../../src/model/index.ts';
import { lastReleaseVersion } from '../support/last-release.ts';
import { alerting } from './alert-watch.ts';
import {
  added,
  allKilled,
  bothKilled,
  decommissioned,
  deleted,
  diskFull,
  type Fault,
  filledByPieces,
  inTurn,
  isolated,
  killed,
  nothing,
  restarted,
  setBack,
  slowed,
  stuck,
  upgraded,
  wiped,
  writtenAtRest,
  zoneLost,
} from './faults.ts';
import type { MachineRoom } from './machines.ts';
import { ordinary, overloaded, recovered } from './overload.ts';
import { lastingAlerts, rulesEvaluated, rulesSet } from './rule-steps.ts';
import { type Cast, type Load, Stage } from './stage.ts';
import { backedUp, histogramsWritten, skippedRelease, speaking } from './version-steps.ts';

const smallDisk = 2;
const lightLoad: Load = {
  seriesPerStep: 10,
  groupsCount: 4,
  pauseMs: 100,
  checkersCount: 2,
  checkPauseMs: 20,
  hasPrometheus: false,
};
const fullLoad: Load = { ...lightLoad, seriesPerStep: 25, groupsCount: 20, hasPrometheus: true };
/** Each write and each query reaches every member, so many members on one machine can afford only a few. */
const wideLoad: Load = { ...lightLoad, seriesPerStep: 50, pauseMs: secondMs, checkersCount: 1, checkPauseMs: 400 };

const indexesBelow = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

const restartedInTurn = (index: number): Fault => inTurn(index, restarted(index, 0));

interface Course extends Cast {
  readonly faults: readonly Fault[];
}

/** The last release and this version in one cluster, upgraded and set back node by node. Then each fills the other. */
function upgradeOf(nodesCount: number): Course {
  const all = indexesBelow(nodesCount);
  const alerts = lastingAlerts();
  return {
    nodesCount,
    load: lightLoad,
    beginsWith: lastReleaseVersion,
    scrapes: true,
    faults: [
      nothing(5 * secondMs, `all of ${lastReleaseVersion}`),
      rulesSet(0),
      alerts.begin(0),
      upgraded(0),
      alerts.goOn(0),
      speaking(protocol.floor),
      histogramsWritten,
      backedUp(0, 1),
      rulesEvaluated(0),
      killed(1, 0),
      ...all.slice(1).map(upgraded),
      speaking(protocol.own),
      rulesSet(1),
      nothing(5 * secondMs, 'all of this version'),
      alerts.goOn(0),
      setBack(2),
      speaking(protocol.floor),
      killed(0, 0),
      ...[...all.slice(3), 1].map(setBack),
      rulesEvaluated(0),
      setBack(0),
      alerts.goOn(0),
      // Each time, all senders are of the other version.
      filledByPieces(),
      ...all.map(upgraded),
      filledByPieces(lastReleaseVersion),
    ],
  };
}

export const courses: Readonly<Record<string, Course>> = {
  brief: {
    nodesCount: 4,
    load: lightLoad,
    faults: [
      nothing(2 * secondMs),
      killed(1, 2 * secondMs),
      stuck(2, 3 * secondMs),
      isolated(0, 'both', 4 * secondMs),
      allKilled,
      wiped(3),
    ],
  },
  // The wiped node comes last: until its loss is healed, a second node away may be warned of.
  long: {
    nodesCount: 5,
    load: fullLoad,
    smallDisk,
    faults: [
      nothing(5 * secondMs),
      ...[0, 1, 2, 3, 4].map((index) => killed(index, 5 * secondMs)),
      ...[0, 1, 2, 3, 4].map((index) => restarted(index, 0)),
      restarted(1, 60 * secondMs),
      stuck(2, 15 * secondMs),
      isolated(0, 'both', 30 * secondMs),
      isolated(3, 'in', 15 * secondMs),
      isolated(4, 'out', 15 * secondMs),
      diskFull(smallDisk, 20 * secondMs),
      bothKilled([3, 4], 10 * secondMs),
      deleted(1, 4),
      allKilled,
      added(2),
      decommissioned(1),
      wiped(3),
    ],
  },
  // Nodes restarted one after the other, each when it may stop. The wiped one is ready long before the next may.
  rolling: {
    nodesCount: 3,
    load: fullLoad,
    faults: [
      nothing(3 * secondMs),
      ...[0, 1, 2].map(restartedInTurn),
      inTurn(1, wiped(1)),
      ...[2, 0, 1].map(restartedInTurn),
    ],
  },
  // Each fault lasts until its alerts of deploy/alerts.yml fire.
  alerts: {
    nodesCount: 3,
    load: lightLoad,
    smallDisk,
    faults: [
      alerting((lasting) => killed(1, lasting), 'NodeDown', 'MemberDead', 'NoNodeToSpare'),
      alerting((lasting) => stuck(2, lasting), 'NodeDown', 'MemberDead'),
      alerting((lasting) => isolated(0, 'both', lasting), 'MemberDead', 'AnswersIncomplete'),
      alerting((lasting) => diskFull(smallDisk, lasting), 'DiskFull', 'NoNodeToSpare'),
      alerting((lasting) => bothKilled([1, 2], lasting), 'NodeDown', 'WritesFail', 'AnswersIncomplete'),
    ],
  },
  // While node 1 is dead, every write and every complete result needs a member of each version.
  'brief-upgrade': {
    nodesCount: 3,
    load: lightLoad,
    beginsWith: lastReleaseVersion,
    faults: [
      nothing(2 * secondMs, `all of ${lastReleaseVersion}`),
      upgraded(0),
      speaking(protocol.floor),
      rulesSet(0),
      killed(1, 2 * secondMs),
      setBack(0),
    ],
  },
  versions: upgradeOf(5),
  floor: {
    nodesCount: 3,
    load: lightLoad,
    beginsWith: '0.9.0',
    faults: [nothing(5 * secondMs, 'all of 0.9.0'), skippedRelease, speaking(protocol.own), nothing(5 * secondMs)],
  },
  growth: {
    nodesCount: 5,
    load: fullLoad,
    faults: [nothing(60 * secondMs, 'five nodes'), added(1), nothing(10 * secondMs, 'six nodes')],
  },
  // More members than copies, so that no member has everything, and late writes have fallback replicas.
  wide: {
    nodesCount: 3,
    zones: ['a', 'b', 'c'],
    load: wideLoad,
    scrapes: true,
    alerts: true,
    faults: [
      rulesSet(0),
      added(5, 8 * secondMs),
      slowed(3, 20 * secondMs),
      ordinary,
      zoneLost('b', 15 * secondMs),
      overloaded({
        kind: 'known',
        probedConnections: [64, 128, 256],
        probeMs: 10 * secondMs,
        connectionsCount: 1_024,
        durationMs: 2 * minuteMs,
      }),
      recovered,
      ...indexesBelow(8).map(restartedInTurn),
      decommissioned(4, 5, 6, 7),
      rulesEvaluated(0),
    ],
  },
  overload: {
    nodesCount: 8,
    load: wideLoad,
    scrapes: true,
    alerts: true,
    faults: (['known', 'new'] as const).flatMap((kind) =>
      [16, 256, 1_024].map((connectionsCount) => {
        // Known series need many connections to keep the members busy.
        const probedConnections = [Math.min(connectionsCount, kind === 'known' ? 64 : 16)];
        return overloaded({
          kind,
          probedConnections,
          probeMs: 5 * secondMs,
          connectionsCount,
          durationMs: 20 * secondMs,
        });
      }),
    ),
  },
  twenty: {
    nodesCount: 20,
    load: { ...wideLoad, seriesPerStep: 2_000, groupsCount: 1 },
    isIdle: true,
    faults: [writtenAtRest],
  },
};

export interface CourseOptions {
  readonly name: string;
  readonly seed: number;
  /** Only faults with such a name. */
  readonly chosen: RegExp;
}

/** Runs a course below `root`; resolves with whether no promise was broken. Prints what happens, and a table. */
export async function runCourse(options: CourseOptions, root: string, room: MachineRoom): Promise<boolean> {
  const { name, seed, chosen } = options;
  const course = courses[name];
  if (!course) throw new Error(`no course is named ${name}; there are ${Object.keys(courses).join(', ')}`);
  const stage = new Stage(root, room, course, seed);
  const { journal } = stage;
  if (room.missing) journal.note(`NOT PROVED: ${room.missing}`);
  const able = { cut: room.canCut, fill: room.canFill };
  try {
    await stage.begin();
    for (const fault of course.faults) {
      if (!chosen.test(fault.name) || (fault.needs && !able[fault.needs])) continue;
      await stage.phase(fault.name, () => fault.happen(stage), fault.afterMs);
    }
    await stage.end();
  } catch (error) {
    journal.violated(error instanceof Error ? (error.stack ?? error.message) : String(error));
  }
  console.log(`\n${journal.table()}\n`);
  journal.stalls.stop();
  console.log(
    `${stage.summary()}; the machine stalled ${journal.stalls.count} times; ${journal.violationsCount} violations (seed ${seed})`,
  );
  return journal.violationsCount === 0;
}
