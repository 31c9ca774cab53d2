// Imports a text into a node, with the check and the checked requests that blocks and WALs have.
import { errorFields, hasCode, mib, TimbalaError } from '../../base/index.ts';
import { Matcher, ownJob } from '../../model/index.ts';
import type { Clock, DiskFile, Random } from '../../ports/index.ts';
import { areEmptyAreas } from '../area.ts';
import { StreamCheck } from '../check/index.ts';
import { checkingAge } from '../closed-past.ts';
import type { SendWrite } from '../requests.ts';
import { originOf, SeriesLabeller } from '../stored-labels.ts';
import { type ImportedText, importText, type TextReading } from '../text/import-text.ts';
import { horizonOf, type ImportTarget, openTarget } from './destination.ts';
import { sendingWithin, sendStream, ImportShortfall } from './shortfall.ts';
import type { ImportOrder } from './source-import.ts';

export interface TextImportPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly name: string;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Reads the text once more. Undefined for a pipe. */
  readonly reopen: (() => AsyncIterable<Uint8Array>) | undefined;
  /** Makes an empty temporary file. */
  readonly openScratch: () => DiskFile;
  readonly onProgress: (samplesCount: number, readBytes: number) => void;
  readonly onWarning: (warning: string) => void;
}

type Read = (
  chunks: AsyncIterable<Uint8Array>,
  send: SendWrite,
  onProgress?: (count: number) => void,
) => Promise<ImportedText>;

/** Throws TEXT_INVALID, LABELS_DIFFER, IMPORT_REFUSED, and the errors of reading the text. */
export async function importTextFile(
  order: Omit<ImportOrder, 'only' | 'kinds'>,
  reading: TextReading,
  ports: TextImportPorts,
): Promise<ImportedText & { readonly shortfall: ImportShortfall }> {
  const { name } = ports;
  const { range } = order;
  const target = order.isDryRun ? undefined : await openTarget(order, ports, false);
  const origin = originOf({ ...order, replicaLabels: target?.replicaLabels ?? [] });
  const labeller = new SeriesLabeller(origin);
  const openScratch = (): DiskFile => scratchFile(ports);
  const text = { name, reading, openScratch, labels: origin.added, relabel: labeller.of.bind(labeller) };
  const read: Read = (chunks, send, onProgress) =>
    importText({ ...text, chunks, send, ...(onProgress && { onProgress }) });
  const closed = target?.closed;
  const source = closed
    ? await checkedCopy(ports, (chunks) =>
        read(
          chunks,
          sendingWithin(range, checkingAge(closed, name), () => {}),
        ),
      )
    : ports.chunks;
  const check = target && new StreamCheck(origin, { ...target, ...order }, ports.onWarning);
  if (check && ports.reopen && (await hasSeries(target))) {
    // The import itself reports an invalid line, after it has sent the samples before it.
    await read(
      ports.reopen(),
      sendingWithin(range, check.collect, () => {}),
    ).catch((error: unknown) => {
      if (!hasCode(error, 'TEXT_INVALID')) throw error;
    });
    await check.checkAll();
  }
  let readBytes = 0;
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of source) {
      readBytes += chunk.length;
      yield chunk;
    }
  }
  const shortfall = new ImportShortfall();
  const imported = await sendStream(
    target && { target, horizonMs: horizonOf(target) },
    range,
    shortfall,
    (send) => read(counted(), send, (samplesCount) => ports.onProgress(samplesCount, readBytes)),
    check?.beforeSending,
  );
  return { ...imported, shortfall };
}

/** A node that has only its own metrics can have no conflict that would be worth reading a file twice. */
async function hasSeries({ node }: ImportTarget): Promise<boolean> {
  return !(await areEmptyAreas(node, [[new Matcher('job', '!=', ownJob)]], { startMs: 0, endMs: 2 ** 43 }));
}

/** Gives all chunks to `check`, and then again to the caller. A pipe can be read only once, so they wait in a temporary file. */
async function checkedCopy(
  ports: TextImportPorts,
  check: (chunks: AsyncIterable<Uint8Array>) => Promise<unknown>,
): Promise<Iterable<Uint8Array>> {
  const copy = scratchFile(ports);
  let sizeBytes = 0;
  async function* copying(): AsyncGenerator<Uint8Array> {
    for await (const chunk of ports.chunks) {
      copy.write(chunk, sizeBytes);
      sizeBytes += chunk.length;
      yield chunk;
    }
  }
  function* copied(): Generator<Uint8Array> {
    for (let at = 0; at < sizeBytes; at += mib) {
      const chunk = new Uint8Array(mib);
      yield chunk.subarray(0, copy.read(chunk, at));
    }
    copy.close();
  }
  await check(copying());
  return copied();
}

function scratchFile({ openScratch }: TextImportPorts): DiskFile {
  try {
    return openScratch();
  } catch (cause) {
    const what = `a large import needs a temporary file, with 16 bytes for each sample: ${errorFields(cause).what}`;
    throw new TimbalaError('IMPORT_REFUSED', `${what}. Set TMPDIR to a directory with room, and import again`, {
      cause,
    });
  }
}
