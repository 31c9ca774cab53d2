// The metrics of a cluster member. Protocols, connections and gossip count in plain objects. The name of a metric is
// made from the name of its counter: `marksCleared` of repair becomes timbala_cluster_repair_marks_cleared_total, and
// `…Ms` becomes seconds. The tables below hold the help texts; a counter without one does not compile.
import { secondMs } from '../../base/index.ts';
import { type FallbackReason, fallbackSorts } from '../../model/index.ts';
import type {
  ClusterCounters,
  ClusterStatus,
  GossipStatus,
  LinkState,
  PeerCountersByClass,
  Tolerance,
} from '../../cluster/index.ts';
import { byLabel, familiesOf, family, type MetricFamily, type MetricRow, single } from '../common/metric-registry.ts';

/** The cluster as one node sees it at one moment. */
export interface ClusterCollected {
  /** Undefined until the node has found its cluster. */
  readonly status: ClusterStatus | undefined;
  readonly tolerance: Tolerance | undefined;
  readonly counters: ClusterCounters | undefined;
  readonly peers: PeerCountersByClass;
  readonly links: readonly LinkState[];
  /** Undefined if the gossip worker did not answer. */
  readonly gossip: GossipStatus | undefined;
  readonly debtBytes: number | undefined;
  readonly appendWaitingBytes: number;
  readonly appendsRefusedCount: number;
}

type Helps<Counted> = Readonly<Record<keyof Counted & string, string>>;

const writeHelps: Helps<ClusterCounters['write']> = {
  acknowledged: 'Client writes that a quorum stored on disk.',
  unavailable: 'Client writes that got 503 because too few nodes stored them in time.',
  hintsSent: 'Writes sent to another member as hints, because an owner was down or slow.',
  hintsRefused: 'Hints that this node refused because it was busy.',
  debtSamplesSent: 'Samples that an owner had missed, and that this node has sent it afterwards.',
  debtSamplesGivenUp: 'Samples that an owner has missed, and that this node has left to repair.',
};

const readHelps: Helps<ClusterCounters['read']> = {
  shared: 'Reads in which this node tried to let other nodes aggregate or count their own series.',
  notShared: 'Reads in which other nodes could not aggregate, because the repair backlog was too large.',
  agreements: 'Aggregations of recent samples that their owners evaluated, after comparing their copies if needed.',
  disputed: 'Parts of such aggregations in which copies differed, so that some series were read as samples.',
  plans: 'Plans of cluster reads. A read may need several.',
  early: 'Read plans that saved a round trip, because the repair backlog had not changed for a while.',
  vouched: 'Plans of large reads of recent samples that needed only one owner of each series.',
  plannedPartitions:
    'Partitions for which reads worked out which nodes to ask, because their repair backlog or the members had changed.',
  sources: 'Nodes that cluster reads have read from.',
  warned: 'Read plans with too few members for a complete result. The response has a warning.',
  frames: 'Frames received from other nodes.',
  bytes: 'Bytes of the frames that reads received from other nodes.',
  stale: 'Read plans abandoned because the cluster state or the repair backlog changed, or a node failed.',
  failedSources: 'Nodes that failed during a read and were left out.',
  slowSources: 'Reads that did not wait for a slow node, because the others had the complete result.',
  served: 'Reads that this node served for other nodes.',
  refused: 'Reads of other nodes that this node refused because too many waited.',
};

const repairHelps: Helps<ClusterCounters['repair']> = {
  comparisons: 'Comparisons of copies with another owner, each of a partition or of two hours of it.',
  equal: 'Comparisons that found nothing to send.',
  refusedLeased: 'Comparisons refused because another node was sending samples of the partition.',
  disagreements:
    'Partitions whose totals differed although all their windows were equal: one of the two nodes counts wrong.',
  marksCleared: 'Entries removed from the repair backlog because all owners had confirmed their samples.',
  audited: 'Partitions compared as a routine check, although they were not in the repair backlog.',
  auditsDiffering: 'Partitions that differed although they were not in the repair backlog.',
  hintSamplesSent: 'Samples of hints that this node sent to their owners.',
  hintSamplesReceived: 'Samples of hints that this node received as their owner.',
  hintBytesSent: 'Bytes of hints sent.',
  hintBytesReceived: 'Bytes of hints received.',
  repairSamplesSent: 'Samples sent because owners differed.',
  repairSamplesReceived: 'Samples received because owners differed.',
  repairBytesSent: 'Bytes sent because owners differed.',
  repairBytesReceived: 'Bytes received because owners differed.',
  handoverSamplesSent: 'Samples sent after a change of owners or of their data directories.',
  handoverSamplesReceived: 'Samples received after a change of owners or of their data directories.',
  handoverBytesSent: 'Bytes sent after a change of owners or of their data directories.',
  handoverBytesReceived: 'Bytes received after a change of owners or of their data directories.',
};

const fillHelps: Helps<ClusterCounters['fill']> = {
  pieceBytesSent: 'Bytes of data files sent to a node that gets its copies.',
  pieceBytesReceived: 'Bytes of data files received while this node got its copies.',
  piecesStored: 'Batches of data files that this node has received, checked and stored.',
  pieceSamplesStored: 'Samples in the data files that this node has received and stored.',
  piecesFailed: 'Batches of data files that this node asked for and that did not arrive, were damaged, or had no room.',
  windowsTakenOver: 'Time windows whose data files in the bucket this node has taken over from a lost data directory.',
};

const dropHelps: Helps<ClusterCounters['drop']> = {
  partitionsDropped: 'Partitions deleted here after their owners had confirmed them.',
};

const peerHelps: Helps<PeerCountersByClass['control']> = {
  connectionsOpened: 'Connections opened successfully.',
  connectionsEnded: 'Successfully opened connections that have ended.',
  connectionsFailed: 'Connections that either side refused while opening, or that got no response.',
  framesSent: 'Frames sent.',
  bytesSent: 'Bytes sent.',
  framesReceived: 'Frames received.',
  bytesReceived: 'Bytes received.',
  requestsSent: 'Requests sent.',
  requestsReceived: 'Requests received.',
  requestsUnreachable: 'Requests that failed at once because there was no connection.',
  requestsTimedOut: 'Requests to a peer that timed out.',
  requestsCancelled: 'Requests cancelled because their result was no longer needed.',
  requestsHeldBack: 'Requests not sent because the queue was full or credit did not arrive in time.',
  failuresReceived: 'Requests for which the peer returned an error.',
  busyReceived: 'Requests that the peer refused because it was busy.',
  failuresSent: 'Requests of peers for which this node returned an error.',
  requestsRefused: 'Requests of peers refused because too many were active.',
  requestsLate: 'Requests of peers that expired in the queue.',
  requestsDelayed:
    'Requests of peers that had to wait, because of many others or because the peer did not read its responses.',
  requestsAbandoned: 'Requests of peers cancelled because the response was no longer needed.',
  samplesSent: 'Samples sent.',
  samplesReceived: 'Samples received.',
  dictionariesRestarted: 'Restarts of the dictionary of series. All definitions are then sent again.',
  definitionsBytesSent: 'Bytes of series definitions sent.',
  definitionsBytesReceived: 'Bytes of series definitions received.',
  creditWaits: 'Messages that waited for credit.',
  creditWaitMs: 'Time that messages waited for credit.',
};

const gossipHelps: Helps<GossipStatus['counters']> = {
  packetsSent: 'Datagrams sent.',
  packetBytesSent: 'Bytes of datagrams sent.',
  packetsReceived: 'Datagrams received.',
  packetBytesReceived: 'Bytes of datagrams received.',
  packetsRefused: 'Datagrams refused as invalid or not allowed.',
  streamsOpened: 'Streams opened.',
  streamsAccepted: 'Streams accepted.',
  streamsRefused: 'Streams refused as invalid or not allowed.',
  streamBytesSent: 'Bytes sent on streams.',
  suspicions: 'Times that a member was suspected to be dead.',
  deaths: 'Times that a member was declared dead.',
  refutations: 'Times that this node refuted a suspicion that it was dead.',
  pauses: 'Pauses of a second or more, because the process was stopped or its machine overloaded.',
  datagramsLost: 'Probes that succeeded only over TCP, because UDP packets are lost or blocked.',
  nameConflicts: 'Messages about another node with the name of a known one.',
};

const toleranceValues: Readonly<Record<Tolerance['level'], number>> = { none: 0, limited: 1, full: 2 };

const snakeCase = (key: string): string => key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

const counterRows = <Key extends string>(prefix: string, helps: Readonly<Record<Key, string>>) =>
  (Object.keys(helps) as Key[]).map((key): MetricRow<Readonly<Record<Key, number>>> => {
    const name = `${prefix}_${snakeCase(key.replace(/Ms$/, 'Seconds'))}_total`;
    return [name, helps[key], (counters) => counters[key] / (key.endsWith('Ms') ? secondMs : 1)];
  });

export function clusterFamilies(collected: ClusterCollected): MetricFamily[] {
  const { status, tolerance, counters, gossip, peers } = collected;
  const classes = Object.entries(peers).map(([name, each]) => ({ name, ...each }));
  return [
    single('timbala_cluster_joined', '1 when the node has found its cluster.', Number(status !== undefined)),
    single(
      'timbala_cluster_tolerance',
      'Fault tolerance as this node sees it. 2: the cluster survives the loss of one node. 1: a loss ' +
        'could stall writes, or copies are missing. 0: it cannot lose a node.',
      tolerance && toleranceValues[tolerance.level],
    ),
    single(
      'timbala_cluster_debt_bytes',
      'Memory of the writes that owners have missed, and that this node keeps for them.',
      collected.debtBytes,
    ),
    ...(status ? statusFamilies(status) : []),
    ...(counters ? protocolFamilies(counters) : []),
    ...familiesOf(counterRows('timbala_peer', peerHelps), classes, ({ name }) => ['class', name]),
    ...linkFamilies(collected),
    ...(gossip ? gossipFamilies(gossip) : []),
  ];
}

const countedReasons = (Object.keys(fallbackSorts) as FallbackReason[]).filter(
  (each) => fallbackSorts[each] !== 'choice',
);

function protocolFamilies({ write, read, fallbacks, repair, fill, drop }: ClusterCounters): MetricFamily[] {
  return [
    ...familiesOf(counterRows('timbala_cluster_writes', writeHelps), [write]),
    ...familiesOf(counterRows('timbala_cluster_read', readHelps), [read]),
    family(
      'timbala_cluster_read_fallbacks_total',
      'Reads that began again or needed several owners, and aggregations that were not pushed down, by reason.',
      countedReasons.map((reason) => [fallbacks[reason] ?? 0, 'reason', reason] as const),
    ),
    ...familiesOf(counterRows('timbala_cluster_repair', repairHelps), [repair]),
    ...familiesOf(counterRows('timbala_cluster', fillHelps), [fill]),
    ...familiesOf(counterRows('timbala_cluster', dropHelps), [drop]),
  ];
}

function statusFamilies(status: ClusterStatus): MetricFamily[] {
  const { members, losses, marks, partitions, waitingFor, fill } = status;
  const states = ['joining', 'active', 'leaving', 'left', 'removed'] as const;
  const inState = states.map(
    (state) => [members.filter((each) => each.state === state).length, 'state', state] as const,
  );
  const isPresent = ({ state }: { state: string }): boolean => state !== 'left' && state !== 'removed';
  // An owner for which nothing waits has 0, so that the metric does not vanish when repair is done.
  const waitingCounts = new Map([
    ...members.filter((member) => isPresent(member) && !member.isSelf).map(({ name }) => [name, 0] as const),
    ...waitingFor.map(({ name, marksCount }) => [name, marksCount] as const),
  ]);
  const deadCount = members.filter((member) => isPresent(member) && member.isAlive === false).length;
  return [
    family(
      'timbala_cluster_info',
      'Always 1. The labels have the ids of the cluster and the data directory, and the name of the node.',
      [[1, 'cluster_id', status.clusterId, 'node', status.name, 'store', status.store]],
    ),
    single('timbala_cluster_active', '1 when this node is an active member.', Number(status.state === 'active')),
    family('timbala_cluster_members', 'Members of the cluster, by state.', inState),
    single('timbala_cluster_members_dead', 'Members that do not respond, according to gossip.', deadCount),
    family(
      'timbala_cluster_clock_offset_seconds',
      'Difference between the clock of a member and those of most members. Negative: its clock is slow.',
      members.map(({ name, clockOffsetMs }) => [clockOffsetMs && clockOffsetMs / secondMs, 'node', name]),
    ),
    single(
      'timbala_cluster_losses',
      'Lost data directories whose new copies are not complete.',
      losses.filter(({ isHealed }) => !isHealed).length,
    ),
    single(
      'timbala_cluster_fill_windows_left',
      'Time windows whose copies this node has yet to get.',
      fill ? fill.windowsCount - fill.windowsDoneCount : 0,
    ),
    single('timbala_cluster_deletes', 'Deletes that all nodes apply.', status.deletesCount),
    single(
      'timbala_cluster_retention_seconds',
      'Retention of the cluster; 0: no limit.',
      status.retentionMs / secondMs,
    ),
    family(
      'timbala_cluster_marks',
      'Entries of the repair backlog, with those for recent writes. Each is two hours of a partition that another owner may lack.',
      byLabel('kind', { pair: marks.pairsCount, partition: marks.partitionsCount }),
    ),
    single('timbala_cluster_marks_due', 'Entries of the repair backlog that can be repaired now.', marks.dueCount),
    family(
      'timbala_cluster_marks_waiting',
      'Entries of the repair backlog that wait for a confirmation by this owner.',
      [...waitingCounts].map(([name, marksCount]) => [marksCount, 'owner', name]),
    ),
    family(
      'timbala_cluster_partitions',
      'Partitions that this node owns, has samples of, and has yet to hand over to their owners.',
      byLabel('kind', { owned: partitions.owned, held: partitions.held, foreign: partitions.foreign }),
    ),
  ];
}

function linkFamilies({ links, appendWaitingBytes, appendsRefusedCount }: ClusterCollected): MetricFamily[] {
  const rows: MetricRow<LinkState>[] = [
    ['timbala_peer_connected', '1 while a connection to the peer is open.', ({ isOpen }) => Number(isOpen)],
    ['timbala_peer_queued_bytes', 'Bytes that wait to be sent to the peer.', ({ queuedBytes }) => queuedBytes],
    [
      'timbala_peer_requests_waiting',
      'Requests that are waiting for a response from the peer.',
      (link) => link.requestsWaiting,
    ],
  ];
  return [
    ...familiesOf(rows, links, (link) => ['peer', link.node, 'class', link.connectionClass]),
    single(
      'timbala_peer_append_waiting_bytes',
      'Bytes of samples from other nodes that wait for the disk.',
      appendWaitingBytes,
    ),
    single(
      'timbala_peer_appends_refused_total',
      'Requests with samples from other nodes that were refused because too many waited for the disk.',
      appendsRefusedCount,
    ),
  ];
}

function gossipFamilies({ counters, members, awareness, newsWaitingCount }: GossipStatus): MetricFamily[] {
  return [
    ...familiesOf(counterRows('timbala_gossip', gossipHelps), [counters]),
    family(
      'timbala_gossip_members',
      'Nodes that gossip knows, by state, this one included.',
      byLabel('state', members),
    ),
    single(
      'timbala_gossip_awareness',
      'Gossip health of this node. 0 is healthy; higher values mean that its messages are delayed.',
      awareness,
    ),
    single('timbala_gossip_news_waiting', 'Members whose changes this node still has to spread.', newsWaitingCount),
  ];
}
