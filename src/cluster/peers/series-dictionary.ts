// The two ends of a connection's series dictionary. The sender sends the labels of a series once, and afterwards only its own
// reference. A dictionary ends with its connection, or when either node gives its series new numbers, as it does with a new head.
// Each dictionary has an *edition*, a number that the sender sends with all samples. If the receiver's series have new numbers,
// it refuses all samples of the current edition, and the sender begins the next.
// Memory: one bit for each series at the sender, four bytes at the receiver.
import type { SamplesPayload } from '../../model/index.ts';
import { TimbalaError } from '../../base/index.ts';
import type { LocalStore } from '../contracts.ts';

/** Limit of references. They are dense numbers of a head, and a node with more series would run out of memory before. */
const refsMax = 1 << 28;
const refsMin = 1 << 10;
export const undefinedRef = 0xffff_ffff;

type RegisteredSeries = Awaited<ReturnType<LocalStore['register']>>;

/** Which series the other node knows. */
export class SentSeries {
  /** Sent with all samples. Definitions of earlier editions are no longer valid. */
  edition = 0;
  #dictionary: number | undefined;
  #bits = new Uint8Array(0);

  /** Begins a new edition, in which no series is defined yet. */
  restart(): void {
    this.edition++;
    this.#bits = new Uint8Array(0);
  }

  /** The series of a payload that the other node does not know yet, each once. */
  due({ dictionary, seriesRefs }: SamplesPayload): Uint32Array {
    if (dictionary !== this.#dictionary) {
      this.#dictionary = dictionary;
      this.restart();
    }
    const due: number[] = [];
    for (let i = 0; i < seriesRefs.length; i++) {
      const ref = seriesRefs[i] ?? 0;
      if (((this.#bits[ref >> 3] ?? 0) & (1 << (ref & 7))) === 0) due.push(ref);
    }
    // A series may have several rows.
    return due.length === 0 ? noRefs : Uint32Array.from(new Set(due));
  }

  /** These definitions have been sent. The other node gets them before any later message. */
  markSent(refs: Uint32Array): void {
    for (const ref of refs) {
      const at = ref >> 3;
      if (at >= this.#bits.length) {
        const grown = new Uint8Array(Math.max(refsMin >> 3, this.#bits.length * 2, at + 1));
        grown.set(this.#bits);
        this.#bits = grown;
      }
      this.#bits[at] = (this.#bits[at] ?? 0) | (1 << (ref & 7));
    }
  }
}

const noRefs = new Uint32Array(0);

/** Translates the sender's references to those of this node. */
export class SendersSeries {
  #edition: number | undefined;
  #isVoid = false;
  #ownDictionary: number | undefined;
  #ownRefs = unknownRefs(refsMin);

  /** Number of this node's dictionary to which `ownRefs` belong; 0 before the first definition. */
  get ownDictionary(): number {
    return this.#ownDictionary ?? 0;
  }

  /**
   * This node's references, indexed by those of the sender. If a series is not defined, its entry is `undefinedRef` or missing.
   * The memory is shared, so that other threads can read it. A thread finds all definitions that existed when it got the array;
   * later ones may be in a new, longer array.
   */
  get ownRefs(): Uint32Array<SharedArrayBuffer> {
    return this.#ownRefs;
  }

  /**
   * Must be called for each message with samples, in order of arrival. A new edition removes all definitions. Throws
   * PEER_DICTIONARY if the edition is no longer valid.
   */
  begin(edition: number): void {
    if (edition !== this.#edition) {
      this.#edition = edition;
      this.#isVoid = false;
      this.#ownDictionary = undefined;
      this.#ownRefs = unknownRefs(refsMin);
    }
    if (this.#isVoid)
      throw new TimbalaError('PEER_DICTIONARY', 'earlier definitions are no longer valid; send them again');
  }

  /** Makes an edition invalid: its references were wrong, or this node's series have new numbers. */
  voidEdition(edition: number): void {
    if (edition === this.#edition) this.#isVoid = true;
  }

  /** Adds definitions. Throws PEER_DICTIONARY if this node's dictionary has changed since, or if a reference is too large. */
  define({ dictionary, senderRefs, ownRefs }: RegisteredSeries): void {
    if (this.#ownDictionary !== undefined && dictionary !== this.#ownDictionary) {
      throw new TimbalaError('PEER_DICTIONARY', 'the series have new numbers; send the definitions again');
    }
    this.#ownDictionary = dictionary;
    for (let i = 0; i < senderRefs.length; i++) {
      const ref = senderRefs[i] ?? undefinedRef;
      if (ref >= refsMax) throw new TimbalaError('PEER_DICTIONARY', `reference ${ref}, at most ${refsMax - 1}`);
      if (ref >= this.#ownRefs.length) {
        const grown = unknownRefs(Math.max(this.#ownRefs.length * 2, ref + 1));
        grown.set(this.#ownRefs);
        this.#ownRefs = grown;
      }
      this.#ownRefs[ref] = ownRefs[i] ?? undefinedRef;
    }
  }
}

function unknownRefs(count: number): Uint32Array<SharedArrayBuffer> {
  return new Uint32Array(new SharedArrayBuffer(count * Uint32Array.BYTES_PER_ELEMENT)).fill(undefinedRef);
}
