// Answers the calls of a runner (backup/share-calls.ts): plans, and passes work on to the members. A single node is its own only member.
import {
  type ClusterFacts,
  decodeShareMessage,
  type DoorCall,
  encodeShareMessage,
  isChange,
  type MemberCall,
  type ShareMessage,
  type SpanPlan,
} from '../../backup/index.ts';
import { codeOf, errorMessage, partitionsBytes, TimbalaError, utf8Text } from '../../base/index.ts';
import type { PieceWindow } from '../../model/index.ts';
import { StateFiles } from '../../storage/index.ts';
import { randomHex } from '../random-hex.ts';
import type { BackupDoorOptions } from './door.ts';
import { parseCall } from './parse-call.ts';
import { ShareService } from './share-service.ts';

/** The file with the id of a single node (docs/formats/state.md). */
const idName = 'backup-id';
const singleName = 'the node';

/** After these, another plan or a later attempt may succeed. */
const passingCodes =
  /^(?:PEER_|RPC_CLOSED|PIECE_RELEASED|STORAGE_|READ_UNSETTLED|READ_NOT_MEMBER|CLUSTER_NOT_JOINED|BACKUP_BUSY)/;
/** After these, another member may have the samples. */
const damageCodes = /^(?:PART_CORRUPT|DISK_)/;

export class DoorService {
  readonly #options: BackupDoorOptions;
  readonly #own: ShareService;

  constructor(options: BackupDoorOptions) {
    this.#options = options;
    this.#own = new ShareService(options, singleName);
  }

  /** Throws SPAN_LOST for all that may pass. */
  async answer(message: Uint8Array, mayChange: boolean): Promise<Uint8Array> {
    const { call, bytes } = parseCall(message);
    if (isChange(call.kind) && !mayChange) {
      throw new TimbalaError(
        'BACKUP_CALL_INVALID',
        `${call.kind} stores something, so it belongs to /api/v1/admin/restore`,
      );
    }
    if (!this.#options.isReady()) throw new TimbalaError('SPAN_LOST', 'the node is not ready');
    try {
      return encodeShareMessage(await this.#answer(call, bytes, message));
    } catch (cause) {
      throw passingCodes.test(codeOf(cause)) ? new TimbalaError('SPAN_LOST', errorMessage(cause), { cause }) : cause;
    }
  }

  async answerMember(message: Uint8Array): Promise<Uint8Array> {
    const { call, bytes } = parseCall(message);
    return encodeShareMessage(await this.#own.answer(call as MemberCall, bytes));
  }

  close(): Promise<void> {
    return this.#own.close();
  }

  async #answer(call: DoorCall, bytes: Uint8Array, message: Uint8Array): Promise<ShareMessage> {
    const { ingester } = this.#options.storage;
    if (call.kind === 'facts') return { value: await this.#facts() };
    if (call.kind === 'plan') return { value: await this.#plan(call.span) };
    if (call.kind === 'metadata') return { value: null, bytes: await ingester.call('allMetadata', undefined) };
    if (call.kind === 'documents') return { value: null, bytes: await this.#options.documents.saved() };
    if (call.kind === 'store-documents') return { value: await this.#options.documents.restore(bytes) };
    // The other members get it from this one, as they get all metadata.
    if (call.kind === 'store-metadata')
      return { value: (await ingester.call('restoreMetadata', bytes.slice())) ?? null };
    const outcomes = await Promise.allSettled(call.members.map((name) => this.#askMember(name, call, bytes, message)));
    const answers = outcomes.map((outcome) => {
      if (outcome.status === 'rejected') throw outcome.reason;
      return outcome.value;
    });
    return { value: answers.map(({ value }) => value), bytes: answers[0]?.bytes };
  }

  async #askMember(name: string, call: MemberCall, bytes: Uint8Array, message: Uint8Array): Promise<ShareMessage> {
    const member = this.#options.member?.();
    if (!member) return this.#own.answer(call, bytes);
    try {
      return name === member.name
        ? await this.#own.answer(call, bytes)
        : decodeShareMessage(await member.ask(name, message));
    } catch (cause) {
      const code = codeOf(cause);
      const isElsewhere =
        ['total', 'make', 'read'].includes(call.kind) && (damageCodes.test(code) || code.startsWith('PEER_'));
      if (isElsewhere) member.avoid(name);
      const text = `${name}: ${isElsewhere ? errorMessage(cause) : errorMessage(cause).replace(`${code}: `, '')}`;
      throw new TimbalaError(isElsewhere ? 'SPAN_LOST' : code, text, { cause });
    }
  }

  async #facts(): Promise<ClusterFacts> {
    const nowMs = this.#options.clock.nowMs();
    const member = this.#options.member?.();
    if (!member) {
      const alone = { heard: [singleName], owners: [singleName], away: [], copiesCount: 1, rank: 0 };
      return { id: this.#singleId(), nowMs, topology: '', warnings: [], ...alone };
    }
    const { topology, heard, warnings } = await member.plan(nowMs, nowMs);
    const { id, owners, copiesCount, name } = member;
    const living = owners.filter((owner) => heard.includes(owner));
    const away = owners.filter((owner) => !heard.includes(owner));
    const rank = living.includes(name) ? living.indexOf(name) : living.length;
    return { id, nowMs, topology, heard, owners, away, copiesCount, rank, warnings };
  }

  async #plan({ startMs, endMs }: PieceWindow): Promise<SpanPlan> {
    const member = this.#options.member?.();
    const fromMs = Math.max(startMs, await this.#own.horizonMs());
    const all = { member: singleName, partitions: new Uint8Array(partitionsBytes).fill(0xff), dropsCount: 0 };
    const alone = { topology: '', shares: [all], isAlone: true, warnings: [] };
    const { topology, shares, isAlone, warnings } = (await member?.plan(startMs, endMs - 1)) ?? alone;
    const told = shares.map((share) => ({ ...share, partitions: Buffer.from(share.partitions).toString('base64') }));
    return { startMs, endMs, fromMs, topology, shares: fromMs < endMs ? told : [], isAlone, warnings };
  }

  #singleId(): string {
    const { disk, random } = this.#options;
    // A failed sync of this file must not end the node. It only fails the call.
    const files = new StateFiles(disk, () => undefined, '.');
    const known = files.load(idName);
    if (known) return utf8Text(known);
    const id = randomHex(random, 16);
    files.save(idName, Buffer.from(id));
    return id;
  }
}
