// The routes that take profiles, at the paths that Go's programs have.
import { invalidParameter, readChangeParameters } from '../../api/index.ts';
import { secondMs } from '../../base/index.ts';
import type { Clock, HttpHandler, ProfileKind, Threads } from '../../ports/index.ts';
import { profileSecondsDefault, profileSecondsMax } from '../common/bounds.ts';
import { type NodeRoute, route } from '../common/route.ts';

const answerType = 'application/octet-stream';

function parseSeconds(text: string): number {
  if (text === '') return profileSecondsDefault;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= profileSecondsMax) return Number(text);
  throw invalidParameter('seconds', `expected a whole number from 1 to ${profileSecondsMax}`);
}

export function profileRoutes(threads: Threads, clock: Clock): NodeRoute[] {
  const handler =
    (kind: ProfileKind): HttpHandler =>
    async (request) => {
      const seconds = parseSeconds((await readChangeParameters(request, { once: ['seconds'] })).get('seconds'));
      const disconnected = new AbortController();
      request.onDisconnect(() => disconnected.abort());
      const { encodePprof } = await import('./pprof.ts');
      const startMs = clock.nowMs();
      const sampled = await threads.profile(kind, seconds * secondMs, disconnected.signal);
      return {
        status: 200,
        headers: { 'content-type': answerType, 'content-disposition': `attachment; filename="${kind}.pb.gz"` },
        body: await encodePprof({ kind, startMs, durationMs: Math.max(0, clock.nowMs() - startMs), threads: sampled }),
      };
    };
  const details = { parameters: 'seconds', answerType };
  return [
    route('admin', 'GET /debug/pprof/profile', 'CPU profile of all threads', handler('cpu'), details),
    route('admin', 'GET /debug/pprof/heap', 'Heap profile of all threads', handler('heap'), details),
  ];
}
