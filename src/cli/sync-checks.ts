// What `timbala sync` checks besides samples. It copies series as they are stored, so it suits a mirror of its source. A site that is fed
// by forwarding has the same series with the source's external labels, and a hub would merge the series of its sites.
import { type StoredToken, tokensIn } from '../access/index.ts';
import { dayMs, errorText, fallBackTo, hasCode, reportIfBug, TimbalaError } from '../base/index.ts';
import type { SpanOrigin } from '../backup/index.ts';
import { tokenOfName } from '../documents/index.ts';
import { Labels, Matcher, ownJob, ruleState } from '../model/index.ts';
import { ReplicaLabels } from '../promql/index.ts';
import type { ForwardedLabels } from '../server/index.ts';
import { askApi, type AskedNode, replicaLabelsOf, tenantNode } from '../client/index.ts';
import type { TransferAction } from './backup-arguments.ts';
import type { BackupPorts } from './backup-ports.ts';
import { documentsOf } from './restore-documents.ts';

type Selector = readonly Matcher[];

const examplesMax = 200;
const relativesMax = 50_000;
const copied = [
  new Matcher('job', '!=', ownJob),
  ...ruleState.map(({ name, value }) => new Matcher(name, '!~', value)),
];
const anySeries = [new Matcher('__name__', '=~', '.+')];
const onlyUp = [new Matcher('__name__', '=', 'up')];

/** `selectors`: those of the command. Throws LABELS_DIFFER. If a side does not tell, it only warns. */
export async function demandMirror(
  command: TransferAction,
  selectors: readonly Selector[],
  { clock, tell }: BackupPorts,
): Promise<void> {
  const { origin, tenant } = command;
  if (command.action !== 'sync' || command.isMirror || typeof origin !== 'string') return;
  try {
    const source = await tenantNode({ httpAddress: origin, tenant });
    const destination = await tenantNode(command);
    const sites = await sitesOf(source, destination);
    const lacking = await unstoredLabels(sites, selectors, command);
    const twins = lacking.size > 0 ? undefined : await findTwins(sites, selectors, clock.nowMs());
    if (lacking.size === 0 && !twins) return;
    const what = twins
      ? `${source.url} has ${twins[0]}, and ${destination.url} has it as ${twins[1]}`
      : `${source.url} has the external labels ${lacking}, which its stored series lack, and ${destination.url} is not its mirror`;
    throw new TimbalaError(
      'LABELS_DIFFER',
      `${what}. A sync would double the series that are forwarded, or merge them with another site's. Nothing was sent.\n` +
        'To send history with these labels, use timbala forward. To copy the series as they are, add --mirror.',
    );
  } catch (error) {
    if (hasCode(error, 'LABELS_DIFFER')) throw error;
    reportIfBug(error);
    tell(`Warning: the external labels of both sides were not compared, which --mirror skips: ${errorText(error)}.\n`);
  }
}

interface SyncedSites {
  readonly source: AskedNode;
  readonly destination: AskedNode;
  /** The external labels of each, without those that the destination hides. */
  readonly ofSource: Labels;
  readonly ofDestination: Labels;
}

async function sitesOf(source: AskedNode, destination: AskedNode): Promise<SyncedSites> {
  const { names: hidden } = ReplicaLabels.withPods(await replicaLabelsOf(destination));
  const externalOf = async (node: AskedNode): Promise<Labels> =>
    Labels.of((await askApi<ForwardedLabels>(node, 'status/forwarding')).externalLabels).without(...hidden);
  return { source, destination, ofSource: await externalOf(source), ofDestination: await externalOf(destination) };
}

/**
 * A series of the source, and the same one with more or fewer external labels, which only the destination has. `up` may have a label that
 * pushed series lack, so each side gives examples with and without each label.
 */
async function findTwins(
  sites: SyncedSites,
  selectors: readonly Selector[],
  nowMs: number,
): Promise<readonly [Labels, Labels] | undefined> {
  const { source, destination } = sites;
  const pairs = [...sites.ofSource.entries(), ...sites.ofDestination.entries()];
  const external = [...new Map(pairs.map((pair) => [JSON.stringify(pair), pair])).values()];
  const bareOf = (labels: Labels): Labels =>
    labels.filter((name) => !external.some((pair) => pair[0] === name && pair[1] === labels.get(name)));
  const isChosen = (labels: Labels): boolean =>
    selectors.length === 0 || selectors.some((matchers) => matchers.every((each) => each.matchesLabels(labels)));
  const kinds = external.flatMap(([name, value]) =>
    ['', value].map((each) => [new Matcher(name, '=', each), ...copied]),
  );
  for (const node of [source, destination]) {
    for (const kind of kinds) {
      for (const chosen of node === source && selectors.length > 0 ? selectors : [anySeries, onlyUp]) {
        const find = (range: [string, string][]) => seriesAt(node, [[...chosen, ...kind]], range);
        const recent = await find([['start', new Date(nowMs - dayMs).toISOString()]]);
        const examples = recent.length > 0 ? recent : await find([]);
        if (examples.length === 0) continue;
        const relatives = examples.map((labels) =>
          bareOf(labels)
            .entries()
            .map(([name, value]) => new Matcher(name, '=', value)),
        );
        const sent = await seriesAt(source, relatives, [], relativesMax);
        const sentKeys = new Set(sent.map((labels) => labels.key()));
        const sentByBare = Map.groupBy(sent.filter(isChosen), (labels) => bareOf(labels).key());
        for (const held of await seriesAt(destination, relatives, [], relativesMax)) {
          const twin = sentByBare
            .get(bareOf(held).key())
            ?.find((each) => adds(each, held, sites.ofSource) || adds(held, each, sites.ofDestination));
          // A list that was cut off does not show that the source lacks a series.
          if (twin && !sentKeys.has(held.key()) && sent.length < relativesMax) return [twin, held];
        }
      }
    }
  }
  return undefined;
}

/** Whether `more` is `some` with further labels. A value other than that in the `external` labels of its site makes it another site's. */
const adds = (some: Labels, more: Labels, external: Labels): boolean =>
  some.entries().every(([name, value]) => more.get(name) === value) &&
  external.entries().every(([name, value]) => some.has(name) || [value, ''].includes(more.get(name)));

/** The external labels of the source that its series lack. Empty if the destination has the same, or some of these series. */
async function unstoredLabels(
  { source, destination, ofSource, ofDestination }: SyncedSites,
  selectors: readonly Selector[],
  { startMs, endMs }: TransferAction,
): Promise<Labels> {
  const differing = ofSource.filter((name) => ofDestination.get(name) !== ofSource.get(name));
  if (differing.size === 0) return differing;
  const range = Object.entries({ start: startMs, end: endMs }).flatMap(([name, timeMs]): [string, string][] =>
    Number.isFinite(timeMs) ? [[name, new Date(timeMs).toISOString()]] : [],
  );
  const find = (each: readonly Selector[]) =>
    seriesAt(
      source,
      each.map((own) => [...own, ...copied]),
      range,
    );
  // `up` shows whether scraped series get the labels. Pushed series and the results of rules never do.
  let examples = await find(selectors.length > 0 ? selectors : [onlyUp]);
  if (examples.length === 0 && selectors.length === 0) examples = await find([anySeries]);
  const lacking = differing.filter((name) => examples.some((labels) => !labels.has(name)));
  const absent = lacking.entries().map(([name]) => name);
  const bare = examples.filter((labels) => absent.some((name) => !labels.has(name)));
  if (bare.length === 0) return lacking;
  const exactly = (labels: Labels): Selector =>
    [...new Set([...Object.keys(labels.toObject()), ...absent])].map(
      (name) => new Matcher(name, '=', labels.get(name)),
    );
  const found = await seriesAt(destination, bare.map(exactly), []);
  return found.some((labels) => bare.some((other) => other.equals(labels))) ? Labels.empty : lacking;
}

async function seriesAt(
  node: AskedNode,
  selectors: readonly Selector[],
  range: [string, string][],
  limit = examplesMax,
): Promise<Labels[]> {
  const form = new URLSearchParams([['limit', `${limit}`], ...range]);
  for (const matchers of selectors) form.append('match[]', `{${matchers.join()},__ignore_usage__=""}`);
  return (await askApi<Record<string, string>[]>(node, 'series', form)).map(Labels.of);
}

/** A sync copies no tokens, and a second site is of little use if it refuses the clients of the first. */
export async function tellOfTokens(origin: SpanOrigin, destination: SpanOrigin, { tell }: BackupPorts): Promise<void> {
  const [ours, theirs] = await Promise.all([documentsOf(origin), documentsOf(destination)]).catch(fallBackTo([[], []]));
  const wanted = tokensIn(ours);
  const held = tokensIn(theirs);
  const isHeld = (token: StoredToken): boolean => held.some((other) => JSON.stringify(other) === JSON.stringify(token));
  const lacking = wanted.filter((token) => !isHeld(token)).map(({ name }) => name);
  const revoked = ours.flatMap(
    ({ name, text }) => (text === '' && held.find((token) => token.name === tokenOfName(name))?.name) || [],
  );
  if (lacking.length > 0) {
    tell(
      `A sync copies no tokens, and ${destination.place} has not stored these: ${lacking.join(', ')}. ` +
        'For their clients to work there, its web configuration file needs what timbala token list --yaml prints at the first site.\n',
    );
  }
  if (revoked.length > 0)
    tell(
      `${origin.place} has revoked these tokens, which ${destination.place} still has: ${revoked.join(', ')}. See timbala token revoke.\n`,
    );
}
