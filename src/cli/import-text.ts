// `timbala import FILE`: sends the samples of a text file to a running node, and shows the progress.
import { count, errorFields, mib, TimbalaError } from '../base/index.ts';
import { checkingAge, type ImportedText, importText, type TextFinding } from '../import/index.ts';
import { type InputFile, scratchDisk } from '../node/index.ts';
import type { DiskFile } from '../ports/index.ts';
import { demandNode, nodeAt, tenantNode } from '../client/index.ts';
import type { ImportCommand } from './import-arguments.ts';
import { ImportWriter } from './import-writer.ts';
import { Progress, type ProgressPorts } from './progress.ts';

export interface TextImportPorts extends ProgressPorts {
  readonly file: InputFile;
  /** Prints the result of the command. */
  readonly print: (text: string) => void;
}

/** Throws TEXT_INVALID, IMPORT_INCOMPLETE, IMPORT_REFUSED, and the errors of reading the file. */
export async function runTextImport(command: ImportCommand, ports: TextImportPorts): Promise<void> {
  const { clock, file } = ports;
  const { time, ...reading } = command.reading;
  const timeMs = time === 'now' ? clock.nowMs() : time;
  const node = command.isDryRun ? nodeAt(command.httpAddress) : await tenantNode(command);
  // Finds a wrong address at once, instead of after minutes of attempts.
  const closed = command.isDryRun ? undefined : await demandNode(node, clock);
  const text = { name: file.name, reading: { ...reading, timeMs }, labels: command.labels, openScratch };
  const source = closed
    ? await checkedCopy(file.chunks, (read) =>
        importText({ ...text, chunks: read, send: checkingAge(closed, file.name) }),
      )
    : file.chunks;
  const progress = new Progress(ports);
  const writer = new ImportWriter(node, clock);
  const { sizeBytes } = file;
  let readBytes = 0;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of source) {
      readBytes += chunk.length;
      yield chunk;
    }
  }
  try {
    const imported = await importText({
      ...text,
      chunks: chunks(),
      send: command.isDryRun ? async () => {} : writer.send,
      onProgress: (samplesCount) =>
        progress.show({
          samplesCount,
          share: sizeBytes === undefined ? undefined : readBytes / Math.max(1, sizeBytes),
        }),
    });
    progress.end();
    report(imported, writer, command, ports);
  } finally {
    progress.end();
  }
}

/** Gives all chunks to `check`, and then again to the caller. A pipe can be read only once, so they wait in a temporary file. */
async function checkedCopy(
  chunks: AsyncIterable<Uint8Array>,
  check: (chunks: AsyncIterable<Uint8Array>) => Promise<unknown>,
): Promise<Iterable<Uint8Array>> {
  const copy = openScratch();
  let sizeBytes = 0;
  async function* copying(): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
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

function openScratch(): DiskFile {
  try {
    return scratchDisk().open('samples', 'create');
  } catch (cause) {
    const what = `a large import needs a temporary file, with 16 bytes for each sample: ${errorFields(cause).what}`;
    throw new TimbalaError('IMPORT_REFUSED', `${what}. Set TMPDIR to a directory with room, and import again`, {
      cause,
    });
  }
}

/** What each finding means, and whether samples of the file are missing because of it. */
const meanings: Readonly<Record<TextFinding, { readonly isLoss?: true; readonly text: (times: number) => string }>> = {
  'no line end': {
    text: () => 'the last line does not end with a newline. It was read, but may be wrong if the file was cut off',
  },
  'no EOF': { text: () => 'the final # EOF line of OpenMetrics is missing. The file may be cut off' },
  'partial answer': { text: () => 'the query response has warnings, so samples may be missing' },
  'dumped NaN': {
    text: (times) =>
      `the file has ${count(times, 'NaN')}. promtool writes stale markers like this, too; ` +
      'timbala import DIRECTORY tells them apart',
  },
  histogram: {
    isLoss: true,
    text: (times) =>
      `left out ${count(times, 'native histogram')}, of which text shows only a part; ` +
      'timbala import DIRECTORY reads them from the data of Prometheus',
  },
  conflict: {
    isLoss: true,
    text: (times) =>
      `a series has two values in one millisecond (${count(times, 'time')} in the file), and only the larger is kept; ` +
      'if they belong to different series, add the label that tells them apart. ' +
      'If an hour repeats because the clocks went back, write the times with their offset',
  },
};

/** Throws IMPORT_INCOMPLETE unless the node has taken every sample of the file. */
function report(
  imported: ImportedText,
  writer: ImportWriter,
  { isDryRun }: ImportCommand,
  { file, print, tell }: TextImportPorts,
): void {
  const { format, example, findings } = imported;
  const storedCount = imported.samplesCount - writer.samplesCount;
  const losses = writer.losses;
  for (const warning of writer.warnings) tell(warning);
  for (const [finding, { count: times, firstLine }] of findings) {
    const { isLoss, text } = meanings[finding];
    const said = `${file.name}, line ${firstLine}: ${text(times)}`;
    if (isLoss) losses.push(said);
    else tell(`Warning: ${said}.\n`);
  }
  const what = isDryRun ? 'Read, and sent nothing' : `Imported${losses.length > 0 ? ' in part' : ''}`;
  print(`${what}: ${count(storedCount, 'sample')} from ${file.name}, read as ${format}.\n`);
  if (example !== '') print(`The first one: ${example}\n`);
  if (losses.length > 0) throw new TimbalaError('IMPORT_INCOMPLETE', losses.join('\n'));
}
