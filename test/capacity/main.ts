// `npm run trial -- capacity window|restart [--scale=FACTOR] [--node-option=OPTION]…`: one member gets what each of eight would store of
// 70 million series. It needs the machine for itself. docs/operating/capacity.md rests on its figures.
import { parseArgs } from 'node:util';
import { seriesPerScrape } from '../../bench/load/fleet.ts';
import { dayMs, errorMessage, hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { Fleet, intervalMs } from './fleet.ts';
import { Guard, inGib, lackFor } from './machine.ts';
import { Member } from './member.ts';
import { CapacityRun, type Course, scrapesOf } from './run.ts';

const fullSeriesCount = 26_000_000;
/** At full size, for an hour of samples. */
const cpuHoursMax = 1.5;
/** With fewer series, no generation ends within the window. */
const scaleMin = 0.05;

/** The rule of thumb of docs/operating/capacity.md, for a cluster of more than three nodes. */
function advisedGib(seriesCount: number): number {
  const millions = ((4 / 3) * seriesCount) / 1e6;
  return Math.ceil(1 + 4 * Math.min(4, millions) + 1.5 * Math.max(0, millions - 4));
}

function summarize(run: CapacityRun, fleet: Fleet, member: Member, { peak }: Guard, scale: number): void {
  const { askedCount, failedCount, slowestMs } = run.panels;
  const phases = [...run.cpuSeconds].filter(([name]) => name !== 'count');
  const cpuMs = secondMs * phases.reduce((sum, [, seconds]) => sum + seconds, 0);
  const cpuHours = cpuMs / (fleet.endMs - fleet.startMs) / scale;
  const minutes = performance.now() / minuteMs;
  const ends = member.log().flatMap(({ event, reason }) => (event === 'generation-frozen' ? String(reason) : []));
  const complaints = member.log().filter(({ level }) => level === 'warn' || level === 'error');
  const kinds = Array.from(
    Map.groupBy(complaints, ({ event }) => String(event)),
    ([kind, { length }]) => `${length} × ${kind}`,
  );
  const extent = scale === 1 ? 'in all' : 'projected to full size';
  console.log(`
peak: ${inGib(peak.memoryBytes)} of memory, ${inGib(peak.diskBytes)} of disk
refused: ${fleet.refusalsCount} writes, which were sent again, and ${failedCount} of ${askedCount} panels and lists
the slowest of those took ${slowestMs.toFixed(0)} ms
generations ended by: ${ends.join(', ')}
warnings and errors: ${kinds.join(', ') || 'none'}
${extent}: ${cpuHours.toFixed(2)} hours of CPU time for an hour of samples; ${(minutes / scale).toFixed(0)} minutes`);
  if (cpuHours > cpuHoursMax) run.faults.push(`an hour of samples may cost ${cpuHoursMax} hours of CPU time`);
}

/** Returns the broken promises. */
async function runTrial(course: Course, scale: number, directory: string, extraArguments: string[]): Promise<string[]> {
  // The second window of a day to come, so that the clock only moves forward, and no day ends during the trial.
  const startMs = (Math.floor(Date.now() / dayMs) + 2) * dayMs + 2 * hourMs;
  const fleet = new Fleet(Math.round((scale * fullSeriesCount) / seriesPerScrape), startMs);
  const lack = lackFor(directory, fleet.seriesCount, scrapesOf[course]);
  if (lack !== undefined) return [`the trial can't run here: ${lack}`];
  const memoryGib = advisedGib(fleet.seriesCount);
  console.log(`${course}: ${fleet.seriesCount} series, ${scrapesOf[course]} scrapes, --memory=${memoryGib}GiB`);
  // A smaller fleet is sent in less time, and its rules must run as often in it.
  const rulesIntervalMs = Math.round(scale * intervalMs);
  const member = await Member.prepare({ directory, memoryGib, rulesIntervalMs, startMs, extraArguments });
  const guard = new Guard(member.node);
  const run = new CapacityRun(fleet, member, guard);
  try {
    await run[course]();
    guard.look();
    summarize(run, fleet, member, guard, scale);
    return run.faults;
  } catch (error) {
    console.error(`The end of the member's log:\n${member.node.process.logTail()}`);
    return [...run.faults, `the trial has stopped: ${guard.reason ?? errorMessage(error)}`];
  } finally {
    guard.stop();
    await member.node.kill();
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    scale: { type: 'string', default: '1' },
    'node-option': { type: 'string', multiple: true, default: [] },
  },
});
const [course = ''] = positionals;
const scale = Number(values.scale);
if (Object.hasOwn(scrapesOf, course) && scale >= scaleMin && scale <= 1) {
  const directory = temporaryDirectory('capacity');
  const faults = await runTrial(course as Course, scale, directory, values['node-option']).finally(() =>
    removeDirectory(directory),
  );
  for (const fault of faults) console.error(`FAILED: ${fault}`);
  process.exitCode = faults.length > 0 ? 1 : 0;
} else {
  console.error(`usage: npm run trial -- capacity window|restart [--scale=${scaleMin}…1] [--node-option=OPTION]…`);
  process.exitCode = 2;
}
