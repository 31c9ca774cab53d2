// `timbala sync` between two sites that both scrape or record: reads their presence, and tells what was left out.
import { LiveSites, type PresenceReader, savedPresence, type SpanOrigin } from '../backup/index.ts';
import { durationText, errorText, reportIfBug, sumOf, TimbalaError, timeText } from '../base/index.ts';
import { nodeAt, presenceAt } from '../client/index.ts';
import type { TransferAction } from './backup-arguments.ts';
import type { BackupPorts } from './backup-ports.ts';

function unreadable(cause: unknown): never {
  reportIfBug(cause);
  const what = `the times at which each site has scraped can't be read: ${errorText(cause)}`;
  const remedy =
    'Use credentials that may read the tenant default on both sites. If only one site scrapes and records, add --mirror';
  throw new TimbalaError('SYNC_INCOMPLETE', `${what}. Without them, a sync could merge two scrapers. ${remedy}`, {
    cause,
  });
}

/** Undefined if all times are copied. Throws SYNC_INCOMPLETE, and so does the result. */
export async function liveSitesOf(
  command: TransferAction,
  origin: SpanOrigin,
  ports: BackupPorts,
): Promise<LiveSites | undefined> {
  if (command.action !== 'sync' || command.isMirror) return undefined;
  const held = presenceAt(nodeAt(command.httpAddress));
  const destination: PresenceReader = {
    samples: (span) => held.samples(span).catch(unreadable),
    series: (span) => held.series(span).catch(unreadable),
  };
  if ((await destination.series({ startMs: -Infinity, endMs: Infinity })).length === 0) return undefined;
  const sent =
    typeof command.origin === 'string'
      ? presenceAt(nodeAt(command.origin))
      : savedPresence(origin, await ports.openScratch());
  return new LiveSites({ samples: (span) => sent.samples(span).catch(unreadable) }, destination);
}

export function leftOutText({ leftOut, hasLeftOutLoopback }: LiveSites, nowMs: number): string {
  const past = leftOut
    .map(({ startMs, endMs }) => ({ startMs, endMs: Math.min(endMs, nowMs) }))
    .filter(({ startMs }) => startMs < nowMs);
  const [first] = past;
  const total = durationText(sumOf(past, ({ startMs, endMs }) => endMs - startMs));
  const span = first && `${total} between ${timeText(first.startMs)} and ${timeText(past.at(-1)?.endMs ?? nowMs)}`;
  const parts = [
    span ? `${span}, in which both sites scraped or recorded the same` : [],
    hasLeftOutLoopback ? 'series whose instance is a loopback address' : [],
  ].flat();
  return parts.length > 0 ? `Left out: ${parts.join('; and ')}.\n` : '';
}
