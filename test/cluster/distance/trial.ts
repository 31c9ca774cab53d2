// What distance between three members costs, beside the last release. Both clusters share the same links, and take their load in
// alternating slices, because the speed of a shared machine changes within seconds. It judges by the clock, so run nothing beside it.
import { setTimeout as sleep } from 'node:timers/promises';
import { quantile } from '../../../bench/load/sender.ts';
import { figure, machine, markdownTable, progress } from '../../../bench/report.ts';
import { rotated } from '../../../bench/run.ts';
import { secondMs } from '../../../src/base/index.ts';
import { lastReleaseVersion, release } from '../../support/last-release.ts';
import { repositoryRoot } from '../../support/servers.ts';
import type { MachineRoom } from '../machines.ts';
import { missingPackages, SlowLink } from './links.ts';
import { DistantSite, type RequestKind, requestKinds, type TimedRequest } from './site.ts';

const sliceMs = 3 * secondMs;
const usualRoundTripMs = 20;
/** The member whose distance varies. */
const far = 2;
/** The limits for this version: the median of a write or of a query of one series as a multiple of the release's, and large panels. */
const ratioMax = 1.2;
const oneOwnerFractionMin = 0.9;

interface Phase {
  readonly name: string;
  /** Between the far member and the others. */
  readonly roundTripMs: number;
  readonly lossPercent: number;
}

const phases: readonly Phase[] = [
  { name: '20 ms', roundTripMs: usualRoundTripMs, lossPercent: 0 },
  { name: 'one 80 ms away', roundTripMs: 80, lossPercent: 0 },
  { name: '20 ms, 1 % lost', roundTripMs: usualRoundTripMs, lossPercent: 1 },
  { name: '20 ms, 5 % lost', roundTripMs: usualRoundTripMs, lossPercent: 5 },
];

const header = [
  'network',
  'request',
  'count',
  'median, ms',
  '99 %, ms',
  `median of ${lastReleaseVersion}`,
  `99 % of ${lastReleaseVersion}`,
  'ratio of medians',
  'asked one owner',
  'limits',
];

/** A line of the table, whose last cell says whether the limits are kept. */
function lineOf(
  phase: Phase,
  kind: RequestKind,
  ours: readonly TimedRequest[],
  theirs: readonly TimedRequest[],
): string[] {
  const latencyMs = (requests: readonly TimedRequest[], rank: number): number =>
    quantile(
      requests.map(({ tookMs }) => tookMs).sort((a, b) => a - b),
      rank,
    );
  const medianMs = latencyMs(ours, 0.5);
  const releaseMs = latencyMs(theirs, 0.5);
  const share = ours.filter(({ isOfOneOwner }) => isOfOneOwner).length / ours.length;
  // A lost packet holds up the writes behind it for longer than a read waits.
  const isShareKept = phase.lossPercent > 0 || share >= oneOwnerFractionMin;
  const isKept =
    kind === 'panel' ? isShareKept && medianMs <= releaseMs + phase.roundTripMs : medianMs <= ratioMax * releaseMs;
  return [
    `${ours.length}`,
    ...[medianMs, latencyMs(ours, 0.99), releaseMs, latencyMs(theirs, 0.99), medianMs / releaseMs].map(figure),
    kind === 'panel' ? `${Math.round(100 * share)} %` : '',
    isKept ? 'kept' : 'MISSED',
  ];
}

function linesOf(phase: Phase, [ours = [], theirs = []]: readonly (readonly TimedRequest[])[]): string[][] {
  const places: Readonly<Record<string, (member: number) => boolean>> =
    phase.roundTripMs === usualRoundTripMs
      ? { '': () => true }
      : { ', at a near member': (member) => member !== far, ', at the far member': (member) => member === far };
  return requestKinds.flatMap((kind) =>
    Object.entries(places).map(([place, isThere]) => {
      const isMeant = (request: TimedRequest): boolean => request.kind === kind && isThere(request.member);
      return [phase.name, kind + place, ...lineOf(phase, kind, ours.filter(isMeant), theirs.filter(isMeant))];
    }),
  );
}

/** Resolves with the requests of each site. */
async function measure(sites: readonly DistantSite[], slicesCount: number): Promise<TimedRequest[][]> {
  const requests = new Map(sites.map((site): [DistantSite, TimedRequest[]] => [site, []]));
  for (let slice = 0; slice < slicesCount; slice++) {
    for (const site of rotated(sites, slice)) requests.get(site)?.push(...(await site.load(sliceMs)));
  }
  for (const site of sites) await site.check();
  return [...requests.values()];
}

/** Resolves with whether no sample was missing, no request has failed, and all limits are kept. */
export async function runDistance(room: MachineRoom, slicesCount: number): Promise<boolean> {
  const missing = room.missing || missingPackages().join(', ');
  if (missing) throw new Error(`this trial needs network namespaces and Debian's packages; missing: ${missing}`);
  const links = SlowLink.between([0, 1, 2].map((index) => room.machine(index)));
  for (const link of links) await link.setDelay(usualRoundTripMs / 4);
  const sites = [
    await DistantSite.start({ name: 'timbala', checkout: repositoryRoot }, 0, links),
    await DistantSite.start({ name: lastReleaseVersion, checkout: release(lastReleaseVersion) }, 1, links),
  ];
  // The members compile their code meanwhile.
  await measure(sites, 2);
  const lines: string[][] = [];
  for (const phase of phases) {
    progress(phase.name);
    await links[far]?.setDelay(phase.roundTripMs / 2 - usualRoundTripMs / 4);
    for (const link of links) link.setLoss(phase.lossPercent);
    // Connections repeat what the change has lost.
    await sleep(secondMs);
    lines.push(...linesOf(phase, await measure(sites, slicesCount)));
  }
  for (const site of sites) await site.kill();
  const violations = sites.flatMap((site) => site.violations);
  const checkedCount = sites.reduce((sum, site) => sum + site.checkedCount, 0);
  console.log(`\nthree members, 100 writes a second; ${machine()}\n\n${markdownTable(header, lines)}\n`);
  for (const violation of violations.slice(0, 30)) console.log(`VIOLATION: ${violation}`);
  console.log(`${checkedCount} acknowledged samples were looked for at every member; ${violations.length} violations`);
  return violations.length === 0 && lines.every((line) => line.at(-1) === 'kept');
}
