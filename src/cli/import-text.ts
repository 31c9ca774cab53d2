// `timbala import FILE`: sends the samples of a text file to a running node, and shows the progress.
import { count, TimbalaError } from '../base/index.ts';
import type { TextFinding } from '../import/index.ts';
import { importTextFile } from '../import/storing/index.ts';
import { type InputFile, openInputFile, scratchDisk, SystemRandom } from '../node/index.ts';
import type { ImportCommand } from './import-arguments.ts';
import { Progress, type ProgressPorts } from './progress.ts';

export interface TextCommandPorts extends ProgressPorts {
  readonly file: InputFile;
  /** Prints the result of the command. */
  readonly print: (text: string) => void;
}

/** Throws COMMAND_INVALID, IMPORT_INCOMPLETE, and the errors of `importTextFile`. */
export async function runTextImport(command: ImportCommand, ports: TextCommandPorts): Promise<void> {
  const { clock, file, tell } = ports;
  const { name, chunks, sizeBytes } = file;
  if (command.only.length > 0 || command.receiptPath !== undefined)
    throw new TimbalaError('COMMAND_INVALID', '--only and --receipt are for blocks; remove them to import a text');
  const { time, ...reading } = command.reading;
  const progress = new Progress(ports);
  const imported = await importTextFile(
    command,
    { ...reading, timeMs: time === 'now' ? clock.nowMs() : time },
    {
      clock,
      random: new SystemRandom(),
      name,
      chunks,
      reopen: sizeBytes === undefined ? undefined : () => (openInputFile(command.path) as InputFile).chunks,
      openScratch: () => scratchDisk().open('samples', 'create'),
      onProgress: (samplesCount, readBytes) =>
        progress.show({
          samplesCount,
          fraction: sizeBytes === undefined ? undefined : readBytes / Math.max(1, sizeBytes),
        }),
      onWarning: (warning) => tell(`Warning: ${warning}.\n`),
    },
  ).finally(() => progress.end());
  report(imported, command, ports);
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
  imported: Awaited<ReturnType<typeof importTextFile>>,
  { isDryRun }: ImportCommand,
  { file, print, tell }: TextCommandPorts,
): void {
  const { format, example, findings, shortfall } = imported;
  const storedCount = imported.samplesCount - shortfall.samplesCount;
  const losses = shortfall.losses;
  for (const warning of shortfall.warnings) tell(`Warning: ${warning}.\n`);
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
