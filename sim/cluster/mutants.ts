// Planted bugs: ways in which clusters have failed or might fail. The simulator must catch each of them. Otherwise a run without
// violations would prove nothing.
import { ByteReader } from '../../src/base/index.ts';
import type { PeerLinks, ReceivedFrame } from '../../src/cluster/index.ts';
import {
  aggregatorLostAfterComparison,
  droppedAfterComparison,
  missedBeforeFirstStep,
  missedByAggregator,
  missedByTwoOwners,
  overwrittenWithoutAggregator,
  ownersChangedAfterComparison,
  restartedAfterComparison,
} from './agreement-cases.ts';
import {
  copiedThenWritten,
  correctedWhileAway,
  deletedAcrossSplit,
  deletedWhileSent,
  joinedAcrossSplit,
  leftWithOneOwner,
  ownedAfterHints,
  raisedThenFlushed,
  removedThenWrites,
  repairedDuringRead,
  restartedTwice,
  retriedThenPowerLost,
  retriedWhileAway,
  setBackAndRestarted,
  setBackBeforeJoin,
  setBackToSnapshot,
  writtenWhileDropping,
} from './cases.ts';
import { restartedWithOldFiles } from './document-cases.ts';
import { deletedBeforeFill, deletedWhileFilled, filledFromDamagedDisks } from './fill-cases.ts';
import { takenForDeadByOne } from './gossip-cases.ts';
import { relaxedWhileAway, undoneAfterGrowth, undoneInMinority, withHorizonsOutsideTopology } from './horizon-cases.ts';
import {
  clonedWhileRunning,
  foundedByUnlisted,
  grownAfterRest,
  grownWhileResting,
  leftTogether,
  refusedAndRepeated,
  refusedButHeard,
  wipedAndJoinedUninformed,
} from './operator-cases.ts';
import { killedBetweenCommits } from './restore-cases.ts';
import type { Plant } from './process.ts';
import type { Case } from './stage.ts';
import { deletedAfterMove, deletedBeforeCluster } from './takeover-cases.ts';
import { voucherMutants } from './voucher-mutants.ts';

/** Reads samples before it asks for the marks, and uses these old samples for the query. */
function readsDataBeforeMarks(links: PeerLinks): PeerLinks {
  const early = new Map<string, ReceivedFrame>();
  const reads = new Map<string, Parameters<PeerLinks['request']>[1]>();
  return {
    async request(to, frame, deadlineMs) {
      const topic = new ByteReader(frame.body).string();
      if (topic === 'read' || topic === 'read-named') {
        reads.set(to, frame);
        const known = early.get(to);
        early.delete(to);
        if (known) return known;
      }
      const last = reads.get(to);
      if (topic.startsWith('marks') && last) {
        early.set(to, await links.request(to, last, deadlineMs));
        // The marks are requested twice, so that the samples are older than the marks.
        await links.request(to, frame, deadlineMs);
      }
      return links.request(to, frame, deadlineMs);
    },
    get onRequest() {
      return links.onRequest;
    },
    set onRequest(handler) {
      links.onRequest = handler;
    },
    setAddresses: (addresses) => links.setAddresses(addresses),
  };
}

export interface Mutant extends Plant {
  /** The case that shows the bug, if random events take too long to do so. */
  readonly case?: Case;
  /** Where the search begins: a seed that has shown the bug. After a change of the code, a later seed may be the first. */
  readonly firstSeed?: number;
  /** The run's random events include changes of retention by selector. */
  readonly changesEntries?: boolean;
}

export const mutants: Readonly<Record<string, Mutant>> = {
  'an ack before sync': { case: retriedThenPowerLost, store: { acksBeforeSync: true } },
  'a duplicate acked before sync': { case: retriedThenPowerLost, store: { acksDuplicatesBeforeSync: true } },
  'log cut before its marks are saved': { case: restartedTwice, firstSeed: 139, store: { cutsUnasked: true } },
  'a dropped hint': { firstSeed: 7, decisions: { mayDrop: () => true } },
  'delivered hints dropped by their new owner': { case: ownedAfterHints, decisions: { adoptsHints: () => false } },
  'a wrong merge order': { firstSeed: 6, store: { prefersLastArrived: true } },
  'an XOR digest': { case: retriedWhileAway, store: { digestsByXor: true } },
  'owners that agree while empty': {
    decisions: {
      confirms: (own, theirs) =>
        theirs.samplesCount === 0 || (own.samplesCount === theirs.samplesCount && own.sum === theirs.sum),
    },
  },
  'a clear without one owner': {
    firstSeed: 4,
    decisions: {
      mayClear: (owners, confirmed, self) =>
        owners.length >= 2 && owners.filter((owner) => owner === self || confirmed.includes(owner)).length >= 2,
    },
  },
  'a clear with a single owner': {
    case: leftWithOneOwner,
    decisions: {
      mayClear: (owners, confirmed, self) => owners.every((owner) => owner === self || confirmed.includes(owner)),
    },
  },
  'no re-mark on a change of owners': { firstSeed: 13, decisions: { remarks: () => false } },
  'data read before marks': { links: readsDataBeforeMarks },
  'marks set and cleared again, taken for unchanged': {
    case: repairedDuringRead,
    decisions: { haveMarksStayed: () => true },
  },
  'a repair copy acked without a mark': { case: copiedThenWritten, store: { hidesDuplicates: true } },
  "a removed store's ack counted": { case: removedThenWrites, decisions: { countsAck: () => true } },
  'an uncounted loss': { firstSeed: 30, decisions: { countedLostStores: () => [] } },
  'a join without confirmations': { case: joinedAcrossSplit, decisions: { isJoinConfirmed: () => true } },
  'gossip believed against a connection that works': {
    case: takenForDeadByOne,
    decisions: { mayRespond: (seemsDead) => !seemsDead },
  },
  'a quorum of one': { decisions: { quorum: () => 1 } },
  'a frame under an old dictionary': { store: { ignoresDictionaries: true }, keepsDictionaries: true },
  'a forgotten delete': { case: correctedWhileAway, store: { forgetsDeletes: true } },
  'a deleted value sent as new': { case: deletedWhileSent, decisions: { areSentAfter: () => true } },
  'a delete applied again': { case: correctedWhileAway, store: { forgetsSettled: true } },
  'a corrected value deleted with the wrong one': { case: correctedWhileAway, store: { takesWhileSettling: true } },
  'a delete on one node': { case: deletedAcrossSplit, decisions: { isDeleteStored: () => true } },
  'retention pulled back': { case: grownAfterRest, decisions: { comparedLimitMs: () => Number.NEGATIVE_INFINITY } },
  'a flush that cuts at an earlier retention': { case: raisedThenFlushed, store: { cutsAtToldRetention: true } },
  'a restart that hides a rollback': {
    case: setBackAndRestarted,
    decisions: { startPosition: (recoveredPosition) => recoveredPosition },
  },
  'a rollback that only a new member sees': { case: setBackBeforeJoin, decisions: { answersNewcomer: () => true } },
  'a directory that was set back': { case: setBackToSnapshot, decisions: { continues: () => true } },
  'a partition that is being dropped, confirmed': {
    case: writtenWhileDropping,
    decisions: { countsForNothing: () => false },
  },
  'a wrong clock that drops': { firstSeed: 4, decisions: { isClockTrusted: () => true } },
  'a stale bitmap under the same name': { decisions: { nameOfBitmap: () => 'partitions' } },
  'a sum that heeds no marks': {
    aggregation: { heard: (heard) => new Map([...heard.keys()].map((name) => [name, new Map()])) },
  },
  'an agreement with a node that tells nothing': {
    case: missedByAggregator,
    aggregation: { told: (told) => told.filter(({ frame }) => frame?.length) },
  },
  'an agreement on timestamps alone': { case: overwrittenWithoutAggregator, aggregation: { digestsOnlyTimes: true } },
  'an agreement without the keeper of a hint': { case: missedByTwoOwners, aggregation: { comparesOnlyOwners: true } },
  'an agreement that takes gaps for writes on their way': {
    case: missedByAggregator,
    aggregation: { told: (told, { isFirstRound }) => (isFirstRound ? told : []) },
  },
  'an agreement that forgets how far steps look back': {
    case: missedBeforeFirstStep,
    aggregation: { ignoresReach: true },
  },
  'an agreement that counts disputed partitions twice': {
    case: overwrittenWithoutAggregator,
    aggregation: { aggregatesDisputed: true },
  },
  'an agreement that outlasts its survey': {
    case: aggregatorLostAfterComparison,
    decisions: { maySurveyAgain: () => true },
  },
  'an agreement that outlasts its topology': {
    case: ownersChangedAfterComparison,
    decisions: { isAgreedUnder: () => true },
  },
  'an agreement on samples that are being dropped': {
    case: droppedAfterComparison,
    decisions: { withholdsSamples: () => false },
  },
  'an agreement that outlasts a restart': { case: restartedAfterComparison, decisions: { hasKeptSamples: () => true } },
  ...voucherMutants,
  'a founder that nobody asks': { case: foundedByUnlisted, firstSeed: 6, decisions: { askedClaimants: () => [] } },
  'a read without two members': { firstSeed: 7, decisions: { mayLeaveOut: (storesCount) => storesCount <= 2 } },
  'a copy that calls its former cluster': { decisions: { asksFormerMembers: () => true } },
  'a clone that passes for a moved member': { case: clonedWhileRunning, decisions: { isNameInUse: () => false } },
  'a refused delete that returns': { case: refusedAndRepeated, decisions: { fencedStores: () => [] } },
  'a refused delete that returns with a new disk': {
    case: wipedAndJoinedUninformed,
    decisions: { keptFences: () => [] },
  },
  'a refused delete that one node has applied': { case: refusedButHeard, decisions: { takesRefused: () => false } },
  'leaves that count on each other': { case: leftTogether, decisions: { staysActive: () => true } },
  'resting samples left behind': {
    case: grownWhileResting,
    firstSeed: 12,
    decisions: { comparedLimitMs: (horizonMs) => horizonMs },
  },
  'a piece that brings deleted samples back': { case: deletedWhileFilled, store: { numbersPiecesAtCommit: true } },
  'a restored piece without a mark': { case: killedBetweenCommits, decisions: { marksOutsidePieces: () => false } },
  'a part sent with what a delete hides': { case: deletedBeforeFill, store: { sendsHiddenSamples: true } },
  'a piece that nobody checks': { case: filledFromDamagedDisks, store: { trustsPieces: true } },
  'a damaged page that is copied on': { case: filledFromDamagedDisks, store: { sealsDamagedPages: true } },
  'old rule files published at a restart': { case: restartedWithOldFiles, publishesAlways: true },
  'a wait for pieces without an end': { case: filledFromDamagedDisks, decisions: { waitsForPieces: () => true } },
  'taken-over objects that bring deleted samples back': { case: deletedAfterMove, decisions: { vouches: () => true } },
  'taken-over objects that have more than the members': {
    case: deletedBeforeCluster,
    decisions: { mayTakeOver: () => true },
  },
  'a horizon outside the topology': { case: withHorizonsOutsideTopology(relaxedWhileAway) },
  'a horizon moved without two members': {
    case: undoneInMinority,
    decisions: { mayMoveHorizons: (missedCount, _lostCount, membersCount) => 2 * missedCount < membersCount },
  },
  'a horizon that reads ignore': { firstSeed: 4, changesEntries: true, store: { readsHidden: true } },
  'a horizon that merges apply too early': { firstSeed: 5, changesEntries: true, store: { mergesHiddenAway: true } },
  'a horizon that repair applies too early': { case: undoneAfterGrowth, store: { copiesNoHidden: true } },
};
