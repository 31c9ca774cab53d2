// The part of `timbala restore` that brings documents: tokens, rules and settings. A restore only adds. It names what it leaves out, and
// `--document` brings that.
//
// `limits` can hide and refuse samples, so it takes the way of `timbala config set`, with the same checks.
import { tokensIn } from '../access/index.ts';
import { Comparison, type Destination, type DifferingDay, SavedOrigin, type SpanOrigin } from '../backup/index.ts';
import { count, errorMessage, fallBackTo, hasCode, shellWord, TimbalaError } from '../base/index.ts';
import {
  type ClusterDocument,
  decodeDocuments,
  encodeDocuments,
  type LeftOutReason,
  isFactName,
  limitsName,
  planRestore,
  tenantOfName,
  tokenOfName,
  withImpliedFacts,
} from '../documents/index.ts';
import { tokenRows } from './access.ts';
import { askApi, nodeAt } from '../client/index.ts';
import type { DocumentsAction, TransferAction } from './backup-arguments.ts';
import { type BackupPorts, openOrigin } from './backup-ports.ts';
import { changeDocuments } from './change-documents.ts';
import { confirmRetention, wouldHide } from './confirm-retention.ts';
import { objectArguments } from './object-options.ts';

const namesShownMax = 10;

const reasonTexts: Readonly<Record<LeftOutReason, string>> = {
  removed: 'the cluster has removed it',
  other: 'the cluster has another version of it',
  files: 'the cluster takes this setting from its own --config-file',
  limits: 'limits are restored only into an empty node or cluster, and only if they hide no samples',
};

export async function documentsOf(end: SpanOrigin): Promise<ClusterDocument[]> {
  const saved = await end.documents();
  return saved.length === 0 ? [] : decodeDocuments(saved);
}

const isSetting = ({ name }: ClusterDocument): boolean => tokenOfName(name) === undefined;

const isOfAllSamples = ({ selectors, startMs, endMs }: TransferAction): boolean =>
  selectors.length === 0 && !Number.isFinite(startMs) && !Number.isFinite(endMs);

/** To be called before the samples are stored, because senders wait for their tokens. Only a restore of everything brings any. */
export async function restoreTokens(
  command: TransferAction,
  origin: SpanOrigin,
  destination: Destination,
  { print, tell }: BackupPorts,
): Promise<void> {
  if (command.action !== 'restore' || command.tenant || !isOfAllSamples(command)) return;
  // A damaged object must not keep the samples back. `restoreDocuments` reports it.
  const saved = (await documentsOf(origin).catch(fallBackTo([]))).filter((document) => !isSetting(document));
  if (saved.length === 0) return;
  const { added, leftOut } = planRestore(saved, await documentsOf(destination));
  if (added.length > 0) await destination.storeDocuments(encodeDocuments(added));
  const tokens = tokensIn(added);
  if (tokens.length > 0)
    print(
      `Stored ${count(tokens.length, 'token')}. One that was revoked after this backup is valid again, until timbala token revoke.\n` +
        `${tokenRows(tokens)
          .map((row) => `  ${row}\n`)
          .join('')}`,
    );
  for (const { name, reason } of leftOut)
    tell(
      `Left out the token ${tokenOfName(name)}: the cluster has ${reason === 'removed' ? 'revoked it' : 'another of that name'}.\n`,
    );
}

/** To be called when the samples are stored. */
export async function restoreDocuments(
  command: TransferAction,
  origin: SpanOrigin,
  destination: Destination,
  ports: BackupPorts,
): Promise<void> {
  const { action, tenant, httpAddress } = command;
  if (action !== 'restore') return;
  const isWhole = isOfAllSamples(command);
  // Selectors and times are also the way around a damaged object. It must not fail a restore that does not need it.
  const all = await documentsOf(origin).catch((error: unknown) => (isWhole ? Promise.reject(error) : []));
  const saved = withImpliedFacts(all)
    .filter(isSetting)
    .filter(({ name }) => !tenant || (tenantOfName(name) ?? tenant) === tenant);
  if (saved.length === 0) return;
  const plan = planRestore(saved, await documentsOf(destination));
  const unchosen = (name: string): string | undefined => {
    if (!isWhole) return 'a restore with selectors or a time range restores only samples';
    return tenant && tenantOfName(name) === undefined ? 'it applies to all tenants' : undefined;
  };
  const leftOut = new Map(plan.leftOut.map(({ name, reason }) => [name, unchosen(name) ?? reasonTexts[reason]]));
  for (const { name, text } of plan.added) {
    const why = unchosen(name);
    if (why !== undefined && text !== '' && !isFactName(name)) leftOut.set(name, why);
  }
  // Before the rules, whose results would make the store look used if the command had to be run again.
  const limits = leftOut.get(limitsName) === reasonTexts.limits && saved.find(({ name }) => name === limitsName);
  if (limits) {
    const hindrance = await hindranceOf(limits.text, httpAddress, [origin, destination], ports);
    if (hindrance) leftOut.set(limitsName, hindrance);
    else {
      await askApi(nodeAt(httpAddress), 'documents', { documents: [{ name: limitsName, text: limits.text }] }, 'admin');
      leftOut.delete(limitsName);
      ports.print('Stored the limits. Their retention hides no sample today; timbala config get limits shows them.\n');
    }
  }
  const added = plan.added.filter(({ name }) => unchosen(name) === undefined);
  const documentsCount = added.length > 0 ? await destination.storeDocuments(encodeDocuments(added)) : 0;
  if (documentsCount > 0)
    ports.print(`Stored ${count(documentsCount, 'setting')} for rules, which take effect immediately.\n`);
  if (leftOut.size > 0) ports.tell(leftOutText(leftOut, command, origin));
}

/** Why these limits must not come unasked. Undefined if they may. */
async function hindranceOf(
  text: string,
  httpAddress: string,
  ends: readonly [SpanOrigin, SpanOrigin],
  ports: BackupPorts,
): Promise<string | undefined> {
  try {
    if (await hasOwnSamples(ends, ports))
      return 'the cluster has samples of its own, which its retention and limits could hide or refuse';
    if (await wouldHide(nodeAt(httpAddress), text, ports.clock.nowMs()))
      return 'its retention would hide restored samples';
    return undefined;
  } catch (error) {
    if (!hasCode(error, 'LIMITS_INVALID', 'COMPARE_INCOMPLETE', 'READ_INCOMPLETE')) throw error;
    return errorMessage(error);
  }
}

/** Whether the destination has other samples than the backup. Asked after the restore, so an interrupted one gets the same answer. */
async function hasOwnSamples(ends: readonly [SpanOrigin, SpanOrigin], { openScratch }: BackupPorts): Promise<boolean> {
  const comparison = await Comparison.prepare(ends, { startMs: -Infinity, endMs: Infinity }, await openScratch());
  if (comparison.unretainedBeforeMs !== undefined) {
    const [saved, own] = await Promise.all([ends[0].facts(), ends[1].facts()]);
    if (own.windows.some(({ endMs }) => endMs <= saved.retainedFromMs)) return true;
  }
  const isOwn = ({ samplesCounts: [, ownCount] }: DifferingDay): boolean => ownCount > 0;
  return (await comparison.days(undefined, isOwn)).some(isOwn);
}

function leftOutText(leftOut: ReadonlyMap<string, string>, command: TransferAction, origin: SpanOrigin): string {
  const lines = [...leftOut].slice(0, namesShownMax).map(([name, why]) => `Left out the setting ${name}: ${why}.`);
  if (leftOut.size > namesShownMax) lines.push(`Left out ${count(leftOut.size - namesShownMax, 'more setting')}.`);
  const { url, credentials } = nodeAt(command.httpAddress);
  const words = [
    ...(typeof command.origin === 'string' ? [] : objectArguments('from', command.origin.place)),
    ...(origin instanceof SavedOrigin ? [`--backup=${origin.list.name}`] : []),
    // An address with a password is in a variable, or must not be shown.
    ...(credentials?.kind === 'password' ? [] : [`--http-addr=${url}${/\?.*/.exec(command.httpAddress)?.[0] ?? ''}`]),
    `--document=${leftOut.has(limitsName) ? limitsName : leftOut.keys().next().value}`,
  ];
  lines.push(
    `To get ${leftOut.size > 1 ? 'one of them' : 'it'}, run this command. Add --print to only show the setting.`,
    ...(leftOut.has(limitsName) ? ['The command asks for confirmation if the limits would hide samples.'] : []),
    `  timbala restore ${words.map(shellWord).join(' ')}`,
  );
  return `${lines.join('\n')}\n`;
}

/** `timbala restore --document`. Throws DOCUMENT_NOT_FOUND, and the errors of `timbala config set`. */
export async function restoreNamedDocuments(command: DocumentsAction, ports: BackupPorts): Promise<void> {
  const { print, ask } = ports;
  const origin = await openOrigin(command.origin, ports);
  const saved = (await documentsOf(origin)).filter(isSetting).filter(({ text }) => text !== '');
  const chosen = command.names.flatMap((wanted) => {
    const found = saved.filter(({ name }) => name === wanted || (wanted.endsWith('/') && name.startsWith(wanted)));
    if (found.length > 0) return found;
    const others = saved.slice(0, namesShownMax).map(({ name }) => name);
    const has = `It has ${others.join(', ') || 'none'}${saved.length > others.length ? ' and more' : ''}`;
    throw new TimbalaError(
      'DOCUMENT_NOT_FOUND',
      `${origin.place} has no setting ${wanted}; nothing was changed. ${has}`,
    );
  });
  const documents = [...new Set(chosen)].map(({ name, text }) => ({ name, text }));
  if (command.isPrinted)
    return print(documents.map(({ name, text }) => `# ${name}\n${text.trimEnd()}\n`).join('---\n'));
  const node = nodeAt(command.httpAddress);
  const limits = documents.find(({ name }) => name === limitsName);
  if (limits) {
    // The backup's limits of series and its drops have no preview.
    print(`The limits of ${origin.place}:\n${limits.text.trimEnd().replaceAll(/^/gm, '  ')}\n`);
    await confirmRetention(node, limits.text, command.isConfirmed, { print, ask });
  }
  await changeDocuments(node, { documents }, print);
}
