// A store with many series of one metric, for the tests of selections.
import { mib, minuteMs } from '../../src/base/index.ts';
import { Labels, nameMatcher } from '../../src/model/index.ts';
import type { ReadSession } from '../../src/storage/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { openWorld, startMs, type World } from '../crash/world.ts';

export const places = ['the head', 'a part', 'both'] as const;
export const allPods = { matchers: [nameMatcher('work_total')], startMs: startMs - minuteMs, endMs: startMs };

/** One in ten has no zone. Some have a further label, which moves the others to later places. */
export const pods = Array.from({ length: 3000 }, (_, i) =>
  Labels.of({
    __name__: 'work_total',
    app: 'shop',
    kind: i % 7 === 0 ? 'canary' : '',
    pod: `pod-${i}`,
    zone: i % 10 === 0 ? '' : `z${i % 10}`,
  }),
);

/** With `both`, a third of the series is in a part and in the head. Each series rises by 1. */
export async function openPods(place: (typeof places)[number], tenant = 'default'): Promise<World> {
  const wire = { bodyBytesMax: mib, decompressedBytesMax: mib, cacheBytesMax: mib };
  const world = await openWorld(new SimDisk(), { limits: { headBytesMax: 64 * mib, wire } });
  const { clock, storage } = world;
  const write = (some: readonly Labels[]): Promise<unknown> => {
    const samples = { timestampsMs: Float64Array.of(startMs - 2000, startMs - 1000), values: Float64Array.of(1, 2) };
    const body = encodeWriteRequest(some.map(({ pairs }) => ({ labels: pairs, ...samples })));
    return clock.runUntil(storage.ingester.write(wrapSnappy(body), 1, tenant));
  };
  await write(place === 'both' ? pods.slice(0, 2000) : pods);
  if (place !== 'the head') await clock.runUntil(storage.ingester.flushNow());
  if (place === 'both') await write(pods.slice(1000));
  return world;
}

export function inSession<Result>(
  { storage, clock }: World,
  read: (session: ReadSession) => Promise<Result>,
): Promise<Result> {
  const session = storage.reader.openQuerySession();
  return clock.runUntil(read(session)).finally(() => session.close());
}
