// `timbala compare`.
import { Comparison, type DifferingDay, spanName } from '../backup/index.ts';
import { count, dayMs, errorText, hasCode, TimbalaError } from '../base/index.ts';
import { kindOf, valueKindLabel } from '../model/index.ts';
import { Progress } from './progress.ts';
import type { CompareAction } from './backup-arguments.ts';
import { type BackupPorts, openOrigin } from './backup-ports.ts';

const seriesShownUsual = 10;
const kindTexts: Readonly<Record<string, string>> = {
  histogram: 'histograms',
  start: 'start timestamps',
  exemplar: 'exemplars',
};

/** Throws SAMPLES_DIFFER after it has printed the differences. */
export async function compare(command: CompareAction, ports: BackupPorts): Promise<void> {
  const { print } = ports;
  const ends = [await openOrigin(command.ends[0], ports), await openOrigin(command.ends[1], ports)] as const;
  print(`A: ${ends[0].place}\nB: ${ends[1].place}\n`);
  const progress = new Progress(ports);
  const comparison = await Comparison.prepare(ends, command, await ports.openScratch()).catch(suggestPrometheus);
  const days = await comparison
    .days(({ share, span }) => progress.show({ fraction: share, what: span }))
    .finally(() => progress.end());
  const { unretainedBeforeMs: startMs } = comparison;
  if (startMs !== undefined) {
    print(
      `Days before ${spanName({ startMs, endMs: startMs + dayMs })} are left out: one side no longer retains them.\n`,
    );
  }
  if (days.length === 0) return print('A and B have the same samples.\n');
  for (const [i, day] of days.entries()) {
    print(`${spanName(day)}: ${countsText(day.samplesCounts)}\n`);
    if (command.namesAll || i === 0)
      await printSeries(comparison, day, command.namesAll ? Infinity : seriesShownUsual, print);
  }
  const listing = command.namesAll ? '' : 'To list all differing series of a day, add --series, --start and --end. ';
  const remedy = `${listing}To copy missing samples, run \`timbala sync\`. It also names the deletes that one side lacks`;
  throw new TimbalaError('SAMPLES_DIFFER', `A and B differ in ${count(days.length, 'day')}. ${remedy}`);
}

/** A Prometheus has none of the routes that this comparison needs. */
function suggestPrometheus(error: unknown): never {
  const isForeign = hasCode(error, 'CLUSTER_NOT_REACHED') && /: (?:40[045]|200)\b/.test(errorText(error));
  if (!isForeign) throw error;
  const remedy = 'If that is a Prometheus, Thanos, Mimir or VictoriaMetrics, run timbala compare --prometheus=URL NODE';
  throw new TimbalaError('CLUSTER_NOT_REACHED', `${errorText(error)}.\n${remedy}`, { cause: error });
}

function countsText([ofFirst, ofSecond]: readonly [number, number]): string {
  if (ofFirst === ofSecond) return `${count(ofFirst, 'sample')} in both, with other values or times`;
  return `${count(ofFirst, 'sample')} in A, ${ofSecond.toLocaleString('en')} in B`;
}

async function printSeries(
  comparison: Comparison,
  day: DifferingDay,
  shownMax: number,
  print: (text: string) => void,
): Promise<void> {
  let shownCount = 0;
  for await (const { labels, samplesCounts } of comparison.series(day)) {
    if (shownCount++ === shownMax) return print('  and more\n');
    const kind = kindTexts[kindOf(labels) ?? ''];
    // Control characters in labels would be commands to a terminal.
    const text = String(labels.without(valueKindLabel)).replace(/\p{Cc}/gu, '\uFFFD');
    print(`  ${text}${kind ? ` (${kind})` : ''}: ${countsText(samplesCounts)}\n`);
  }
}
