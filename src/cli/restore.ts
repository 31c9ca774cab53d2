// `timbala restore` and `timbala sync`.
import { deleteText, lackingDeletes, SampleTransfer, spanName } from '../backup/index.ts';
import { count, dayMs, errorMessage, TimbalaError } from '../base/index.ts';
import { type Matcher, SelectorBudget, valueKindLabel } from '../model/index.ts';
import { parseSelector } from '../promql/parse/index.ts';
import { Progress } from './progress.ts';
import type { TransferAction } from './backup-arguments.ts';
import { type BackupPorts, openOrigin } from './backup-ports.ts';
import { restoreDocuments, restoreTokens } from './restore-documents.ts';
import { demandMirror, tellOfTokens } from './sync-checks.ts';
import { leftOutText, liveSitesOf } from './sync-live.ts';

export async function transfer(command: TransferAction, ports: BackupPorts): Promise<void> {
  const { startMs, endMs, deleted, tenant } = command;
  const { print, tell } = ports;
  const budget = new SelectorBudget('kept');
  const selectors = command.selectors.map((text) => matchersOf(text, budget));
  const destination = ports.connect(command.httpAddress);
  const origin = await openOrigin(command.origin, ports);
  const withOwnMetrics = command.action === 'restore';
  const liveSites = await liveSitesOf(command, origin, ports);
  const prepared = await SampleTransfer.prepare({
    origin,
    destination,
    selectors,
    tenant,
    startMs,
    endMs,
    withOwnMetrics,
    deleted,
    liveSites,
  });
  await demandMirror(command, selectors, ports);
  await restoreTokens(command, origin, destination, ports);
  const { hiddenBeforeMs, selectorHorizonMs } = prepared;
  if (hiddenBeforeMs !== undefined) {
    const day = spanName({ startMs: hiddenBeforeMs, endMs: hiddenBeforeMs + dayMs });
    tell(
      `Samples before ${day} are left out: the retention of ${destination.place} would hide them. Make it longer to get them.\n`,
    );
  }
  if (selectorHorizonMs !== undefined) {
    const day = spanName({ startMs: selectorHorizonMs, endMs: selectorHorizonMs + dayMs });
    const remedy =
      'To get them, first lengthen it in the file that timbala config list names, or else with timbala config set limits';
    tell(`${destination.place} has retention by selector, which may hide samples up to ${day}. ${remedy}.\n`);
  }
  const progress = new Progress(ports);
  const { daysCount, samplesCount, warnings, unreadable } = await prepared
    .run((state) => progress.show({ ...state, fraction: state.share, what: state.span }))
    .finally(() => progress.end());
  // A comparison needs all samples of both ends.
  const isComparable = command.action === 'sync' && warnings.length + unreadable.length === 0;
  const lacking = isComparable
    ? await lackingDeletes({ origin, destination, selectors, tenant, startMs, endMs }, ports.openScratch)
    : [];
  const hidesCorrections = lacking.some((each) => each.hidesCorrections);
  if (samplesCount > 0) {
    const what = `${count(samplesCount, 'sample')} of ${count(daysCount, 'day')}`;
    print(
      `${hidesCorrections ? `Sent ${what} to` : `Stored ${what} in`} ${destination.place}, from ${origin.place}.\n`,
    );
  } else {
    const why = `${liveSites?.leftOut.length ? ', or its own' : ''}${selectors.length > 0 || tenant ? ', or no series matches' : ''}`;
    print(`Nothing was stored: ${destination.place} has the chosen samples of ${origin.place} already${why}.\n`);
  }
  if (liveSites) print(leftOutText(liveSites, ports.clock.nowMs()));
  await restoreDocuments(command, origin, destination, ports);
  if (command.action === 'sync' && selectors.length === 0 && !tenant) await tellOfTokens(origin, destination, ports);
  if (unreadable.length > 0) {
    const remedy = 'timbala lost list shows which. Restore them from another backup, or run timbala lost give-up';
    tell(
      `${destination.place} has further samples that it can't read, so its query results still have warnings. ${remedy}.\n`,
    );
  }
  if (lacking.length > 0) {
    const lines = lacking.map((each) => `  ${deleteText(each)}\n`).join('');
    const what = `${destination.place} still has samples that were deleted in ${origin.place}:\n${lines}`;
    const remedy = 'A sync never deletes. Make the same deletes there, and then run it with --deleted=restore';
    if (hidesCorrections)
      throw new TimbalaError('SYNC_INCOMPLETE', `${what}They win over smaller corrected values. ${remedy}`);
    tell(`${what}${remedy}.\n`);
  }
  for (const warning of warnings) tell(`Samples may be missing: ${warning}.\n`);
  if (warnings.length > 0) {
    throw new TimbalaError(
      'SYNC_INCOMPLETE',
      `${origin.place} could not read all of its samples; run this again when its ` +
        'nodes are back and timbala lost list shows no files there',
    );
  }
}

function matchersOf(text: string, budget: SelectorBudget): readonly Matcher[] {
  try {
    const matchers = parseSelector(text, budget);
    if (matchers.some(({ name }) => name === valueKindLabel))
      throw new Error(`the label ${valueKindLabel} is reserved`);
    return matchers;
  } catch (error) {
    const what = `${text} is not a selector such as up{job="a"} (${errorMessage(error)})`;
    throw new TimbalaError(
      'COMMAND_INVALID',
      `${what}; put it in single quotes, and choose the time with --start and --end`,
    );
  }
}
