// Formats that all members can read. A node writes a new format only when they all can. During an upgrade, or after a node went
// back to the previous version, some can't.
//
// A member lists its formats whenever a connection with it opens, so the last list is valid, whatever version ran before. For
// members that this node has not heard since its start, the cluster state has a number (`Member.format`). It may be too high
// for a member that went back to an older version and is away. Until that member has listed its formats, data that it can't
// read is refused.
//
// What the cluster has begun to store, it keeps storing: the cluster state remembers the edition in use. A node that does not read
// this edition can't join. If a member has gone back to such a version, it refuses the samples that it can't read, and other
// nodes keep them for it.
import type { NodeName } from './contracts.ts';
import type { ClusterState, Member } from './cluster-state/index.ts';

/** The highest version of each format that a program reads. */
export type Formats = ReadonlyMap<string, number>;

/**
 * Meaning of a member's `format` in the cluster state. A version that reads more formats adds a line.
 *
 * `samples`: samples between nodes; `record`: the cluster state; `deletes`: its field that allows deleted ranges to be written
 * again; `report`: what members report for operators; `spans`: how a question was processed; `histograms`: samples that
 * represent histograms; `metadata`: type, help and unit of metrics; `pieces`: finished parts that fill a node;
 * `census`: aggregations of pairs and histograms at their owners; `early`: reads that are sent before the marks are confirmed;
 * `documents`: cluster documents, and reports of rules; `horizons`: retention by selector; `limits`: questions about active series.
 * `tenants`: series of tenants, and fragments of them; `scraping`: notes and reports about targets; `problems`: the question for a
 * member's problems; `scraped`: writes that say that a member has scraped their samples; `generated`: rules of the Prometheus Operator.
 * `changes`: marks that are told as their difference to those that the asking node knows; `agreement`: digests of selected samples.
 * `room`: the question for a member's room, before another one leaves.
 * `gaps`: the request to stop listing gaps of forwarding; `bitmaps`: reads that name their partitions by a hash.
 * `compressed`: reads that ask for compressed frames; `usage`: the record of which metrics were read.
 * `selectors`: digests of the series that match any of several selectors.
 * `vouchers`: the questions that let a large read ask one owner.
 * `news`: new reads for the usage report, told at once.
 */
const additions: readonly (readonly string[])[] = [
  [],
  ['samples'],
  ['record'],
  ['deletes'],
  ['report', 'spans'],
  ['histograms'],
  ['metadata'],
  ['pieces'],
  ['census'],
  ['early'],
  ['documents'],
  ['horizons'],
  ['limits'],
  ['tenants'],
  ['scraping'],
  ['problems'],
  ['scraped'],
  ['generated'],
  ['changes'],
  ['agreement'],
  ['room'],
  ['gaps'],
  ['bitmaps', 'compressed'],
  ['usage'],
  ['selectors'],
  ['vouchers'],
  ['news'],
];

/** Each edition reads version 1 of its own additions and of all earlier ones. */
const editions: readonly Formats[] = additions.map(
  (_, edition) => new Map(additions.slice(0, edition + 1).flatMap((names) => names.map((name) => [name, 1]))),
);

export const ownEdition = editions.length - 1;
export const ownFormats: Formats = editions[ownEdition] ?? new Map();

/** Formats that a node listed when a connection with it last opened; undefined if none has opened since this node's start. */
export type ToldFormats = (node: NodeName) => Formats | undefined;

/** The first edition that reads a format. */
export const editionOf = (format: string): number => editions.findIndex((formats) => formats.has(format));

/** The lowest edition with which a node may join. */
export function neededEdition({ editionInUse, settlesDeletes }: ClusterState): number {
  return Math.max(editionInUse, settlesDeletes ? editionOf('deletes') : 0);
}

export function formatsOf({ name, format }: Member, self: NodeName, told: ToldFormats): Formats {
  if (name === self) return ownFormats;
  // Later versions read what this one writes.
  return told(name) ?? editions[Math.min(format, ownEdition)] ?? new Map<string, number>();
}

/** For the status: the members that do not read a format of stored data, and what follows from that. */
export function formatNotes(clusterState: ClusterState, self: NodeName, told: ToldFormats): string[] {
  const consequences = {
    deletes: clusterState.settlesDeletes
      ? 'which hides corrected values'
      : 'so a delete also hides samples that are written later',
    histograms:
      clusterState.editionInUse >= editionOf('histograms')
        ? "which can't store or read the cluster's histograms and exemplars"
        : 'so the cluster skips histograms, exemplars and start timestamps',
  };
  return clusterState.members.flatMap((member) => {
    const formats = formatsOf(member, self, told);
    const lacking = Object.entries(consequences).filter(([format]) => !formats.has(format));
    return lacking.map(([, consequence]) => `${member.name} runs an earlier version, ${consequence}: upgrade it`);
  });
}

/** The highest version of each format that all members read. Formats that some of them do not know are left out. */
export function commonFormats({ members }: ClusterState, self: NodeName, told: ToldFormats): Formats {
  const all = members.map((member) => formatsOf(member, self, told));
  const common = [...ownFormats].map(([name, version]): [string, number] => [
    name,
    Math.min(version, ...all.map((formats) => formats.get(name) ?? 0)),
  ]);
  return new Map(common.filter(([, version]) => version > 0));
}
