// Checks the calls of backups (backup/share-calls.ts), which any client with the role may send.
import * as z from 'zod';
import { chunkBytesMax, decodeShareMessage, type CoordinatorCall } from '../../backup/index.ts';
import { errorMessage, partitionsBytes, TimbalaError } from '../../base/index.ts';
import { Matcher } from '../../model/index.ts';
import { levelOfWindow } from '../../storage/index.ts';

const filesMax = 30_000;

const count = z.int().nonnegative();
const time = z.union([z.number(), z.literal([Infinity, -Infinity])]);
const name = z.string().max(1000);
const selectors = z.array(z.array(z.instanceof(Matcher)));
const window = z.object({ startMs: z.int(), endMs: z.int() });
const share = z.object({ member: name, partitions: z.base64().max(2 * partitionsBytes), dropsCount: count });
const span = window.extend({ fromMs: z.number(), topology: name, shares: z.array(share).optional() });
const chunk = z.object({ file: count, offset: count, sizeBytes: count.max(chunkBytesMax) });
const remembered = z.object({ id: name, selectors, startMs: time, endMs: time });
const place = z.string().regex(/^[\da-f]{32}$/);
const choice = z.object({
  selectors,
  startMs: time,
  endMs: time,
  withOwnMetrics: z.boolean(),
  seenDeletes: z.array(name),
  skippedDeletes: z.array(remembered),
});
const ofJob = z.object({ job: z.string().regex(/^[\da-f]{32}$/), members: z.array(name).max(1000) });

const call = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal(['facts', 'metadata', 'store-metadata', 'documents', 'store-documents']) }),
  z.object({ kind: z.literal('remember'), place: place.optional(), runsCount: count.max(2 ** 48).optional() }),
  z.object({
    kind: z.literal('store-memory'),
    places: z.array(place),
    deletes: z.array(remembered.extend({ from: name.exactOptional() })),
  }),
  z.object({ kind: z.literal('plan'), span: window, avoided: z.array(name).max(1000).optional() }),
  ofJob.extend({ kind: z.literal(['survey', 'commit', 'touch', 'mark']) }),
  ofJob.extend({ kind: z.literal('release'), isCommitted: z.boolean().optional() }),
  ofJob.extend({ kind: z.literal('total'), span, of: z.enum(['all', 'own', 'rules']) }),
  ofJob.extend({ kind: z.literal('area-totals'), span, selectors }),
  ofJob.extend({ kind: z.literal('make'), span, mayLack: z.boolean().optional() }),
  ofJob.extend({ kind: z.literal('settle'), restoredFromMs: time }),
  ofJob.extend({ kind: z.literal('give-up'), ids: z.array(count).max(filesMax) }),
  ofJob.extend({ kind: z.literal(['read', 'write']), chunk }),
  ofJob.extend({ kind: z.literal('receive'), fileSizes: z.array(count).max(filesMax) }),
  ofJob.extend({ kind: z.literal('hand-on'), to: name, topology: name }),
  ofJob.extend({ kind: z.literal('sift'), span, choice }),
]);

/** Throws BACKUP_CALL_INVALID. */
export function parseCall(message: Uint8Array): { readonly call: CoordinatorCall; readonly bytes: Uint8Array } {
  try {
    const { value, bytes } = decodeShareMessage(message);
    const parsed = call.parse(value);
    if ('span' in parsed) levelOfWindow(parsed.span);
    return { call: parsed, bytes };
  } catch (cause) {
    const reason =
      cause instanceof z.ZodError
        ? `${cause.issues[0]?.path.join('.')}: ${cause.issues[0]?.message}`
        : errorMessage(cause);
    const remedy = 'Use timbala backup, restore, sync or compare of the release that the node runs';
    throw new TimbalaError('BACKUP_CALL_INVALID', `the body is not a call of a backup (${reason}). ${remedy}`, {
      cause,
    });
  }
}
