// Reads single series of a head with lanes, by the references that its writer knows (lanes.ts). The methods are those of HeadReader.
import type { SampleSink } from './head-contract.ts';
import { HeadReader } from './head-reader.ts';

export class LanesReader {
  readonly lanes: readonly HeadReader[];
  readonly #bits: number;

  constructor(module: WebAssembly.Module, memories: readonly WebAssembly.Memory[]) {
    this.lanes = memories.map((memory) => HeadReader.attach(module, memory));
    this.#bits = Math.log2(memories.length);
  }

  #laneOf(ref: number): HeadReader {
    return this.lanes[ref & (this.lanes.length - 1)] as HeadReader;
  }

  labelBytes(ref: number): Uint8Array<ArrayBuffer> {
    return this.#laneOf(ref).labelBytes(ref >>> this.#bits);
  }

  fingerprint(ref: number): Uint8Array<ArrayBuffer> {
    return this.#laneOf(ref).fingerprint(ref >>> this.#bits);
  }

  identity(ref: number): ReturnType<HeadReader['identity']> {
    return this.#laneOf(ref).identity(ref >>> this.#bits);
  }

  /** The series come lane by lane. */
  writeIdentities(refs: Uint32Array, take: (entries: Uint8Array) => void): void {
    const ofLane = new Uint32Array(refs.length);
    for (const [lane, reader] of this.lanes.entries()) {
      let count = 0;
      for (let i = 0; i < refs.length; i++)
        if (((refs[i] as number) & (this.lanes.length - 1)) === lane) ofLane[count++] = refs[i] as number;
      reader.writeIdentities(ofLane.subarray(0, count), this.#bits, take);
    }
  }

  copyFingerprint(ref: number, target: Uint8Array): void {
    this.#laneOf(ref).copyFingerprint(ref >>> this.#bits, target);
  }

  /** Series of different lanes have different keys. */
  reservedLabelsKey(ref: number): number {
    const { length } = this.lanes;
    return this.#laneOf(ref).reservedLabelsKey(ref >>> this.#bits) * length + (ref & (length - 1));
  }

  readUnmerged(slot: number, ref: number, startMs: number, endMs: number, into: SampleSink): void {
    this.#laneOf(ref).readUnmerged(slot, ref >>> this.#bits, startMs, endMs, into);
  }

  close(): void {
    for (const lane of this.lanes) lane.close();
  }
}
