// A planted bug for each condition of vouchers (docs/cluster.md), as in mutants.ts.
import { ByteReader } from '../../src/base/index.ts';
import { decisions, type Decisions, type PeerLinks, type ReceivedFrame } from '../../src/cluster/index.ts';
import type { Plant } from './process.ts';
import type { Case } from './stage.ts';
import * as cases from './voucher-cases.ts';

/** Asks each member for one voucher, and uses it for all later reads. */
function recallsVouchers(links: PeerLinks): PeerLinks {
  const known = new Map<string, ReceivedFrame>();
  const request: PeerLinks['request'] = async (to, frame, ...rest) => {
    if (new ByteReader(frame.body).string() !== 'marks-vouched') return links.request(to, frame, ...rest);
    const reply = known.get(to) ?? (await links.request(to, frame, ...rest));
    known.set(to, reply);
    return reply;
  };
  return Object.assign(Object.create(links) as PeerLinks, { request });
}

const ignoresWholeMarks: Plant['plan'] = (input, usual) => {
  if ((input.vouchedFromMs ?? Number.POSITIVE_INFINITY) > input.fromMs) return usual(input);
  return usual({ ...input, heard: new Map(input.heard.keys().map((name) => [name, new Map()])) });
};

const watchesOnlyActives: Decisions['haveMembersChanged'] = (before, after) =>
  before.actives.map(({ store }) => store).join() !== after.actives.map(({ store }) => store).join();

/** A removal loses a store too. */
const ignoresLostStores: Decisions['haveMembersChanged'] = (before, after) =>
  decisions.haveMembersChanged(before, after) && after.lostStores.length === 0;

export const voucherMutants: Readonly<Record<string, Plant & { readonly case: Case }>> = {
  'a voucher for a write that an owner has missed': {
    case: cases.missedByCoordinator,
    decisions: { isOnAllOwners: (_haveAllStored, hasCurrentGroups) => hasCurrentGroups },
  },
  'a voucher that ignores debts': { case: cases.missedEarlier, decisions: { heedsDebts: () => false } },
  'a debt that is given up silently': { case: cases.missedAndGivenUp, decisions: { heedsGivenUp: () => false } },
  'a debt that is sent after a delete': {
    case: cases.deletedWhileOwed,
    decisions: { owedUnder: (_takenUnder, deletesHash) => deletesHash },
  },
  'a voucher for a write that is still on its way': {
    case: cases.missedJustNow,
    decisions: { awaitedWrites: () => [] },
  },
  'a voucher for a refused write': { case: cases.refusedButStored, decisions: { heedsRefused: () => false } },
  'a voucher that outlasts its survey': { case: cases.missedEarlier, links: recallsVouchers },
  'vouchers of all members but one': {
    case: cases.missedAndCoordinatorDown,
    decisions: { areVouchersEnough: () => true },
  },
  'a voucher that forgets a restart': {
    case: cases.missedAndCoordinatorRestarted,
    decisions: { beginsInDoubt: () => false },
  },
  'a voucher that forgets a lost store': {
    case: cases.missedAndCoordinatorWiped,
    decisions: { beginsInDoubt: () => false, haveMembersChanged: ignoresLostStores },
  },
  'a voucher that forgets a change of owners': {
    case: cases.decodedForFormerOwners,
    decisions: { isOnAllOwners: (haveAllStored) => haveAllStored },
  },
  'a voucher that forgets a member that has left': {
    case: cases.missedAndCoordinatorLeft,
    decisions: { haveMembersChanged: watchesOnlyActives },
  },
  'a voucher that forgets a removed member': {
    case: cases.missedAndCoordinatorRemoved,
    decisions: { haveMembersChanged: ignoresLostStores },
  },
  'a voucher that forgets the writes of a removed member that runs': {
    case: cases.writtenByRemoved,
    decisions: { isAskedToVouch: () => true },
  },
  'a voucher after an inquiry that overtakes appends': {
    case: cases.removedDuringAppends,
    decisions: { awaitedAppends: () => [] },
  },
  // The store that is left out would make an inquiry of its own, so this takes two bugs.
  'a voucher after an inquiry without a store, beside a lost one': {
    case: cases.missedByAllThatAreHeard,
    decisions: { haveMembersChanged: ignoresLostStores, mayEndDoubt: (unheardCount) => unheardCount <= 1 },
  },
  'a voucher that overrules marks of whole partitions': { case: cases.restoredOnTwoOwners, plan: ignoresWholeMarks },
};
