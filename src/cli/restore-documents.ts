// The part of `timbala restore` that brings documents: rules and settings.
import type { Destination, SpanOrigin } from '../backup/index.ts';
import { decodeDocuments, encodeDocuments, tenantOfName } from '../documents/index.ts';
import type { TransferAction } from './backup-arguments.ts';
import type { BackupPorts } from './backup-ports.ts';
import { count } from './progress.ts';

export async function restoreDocuments(
  { action, selectors, startMs, endMs, tenant }: TransferAction,
  origin: SpanOrigin,
  destination: Destination,
  { print }: BackupPorts,
): Promise<void> {
  const isWhole =
    action === 'restore' && selectors.length === 0 && !Number.isFinite(startMs) && !Number.isFinite(endMs);
  const documents = isWhole ? documentsOf(await origin.documents(), tenant) : new Uint8Array();
  const documentsCount = documents.length > 0 ? await destination.storeDocuments(documents) : 0;
  if (documentsCount > 0) print(`Stored ${count(documentsCount, 'document')} with rules or their settings.\n`);
}

/** A tenant has only its rules. */
function documentsOf(saved: Uint8Array, tenant: string | undefined): Uint8Array {
  if (tenant === undefined || saved.length === 0) return saved;
  return encodeDocuments(decodeDocuments(saved).filter(({ name }) => tenantOfName(name) === tenant));
}
