// Fields that were added to a member's entry after release 0.2.0 (docs/formats/record.md). They lie in the bytes that a
// member passes on unread if it does not know them, so that two versions agree on the cluster state.
// A field with its default value takes no bytes.
import { compareBytes } from '../../base/index.ts';
import {
  boolean,
  bytes,
  type Codec,
  decode,
  encode,
  integer,
  list,
  optional,
  struct,
  text,
  uvarint,
} from '../codec.ts';
import { encodeExtensions, tryDecodeExtensions } from './extensions.ts';

export const deleteCodec = struct({ id: text, matchers: bytes, fromMs: integer, toMs: integer });

/** The part of an entry that has these fields. */
interface Entry {
  readonly rest: Uint8Array;
}

class EntryField<Value> {
  readonly #number: number;
  readonly #codec: Codec<Value>;
  readonly #absent: Value;

  constructor(number: number, codec: Codec<Value>, absent: Value) {
    this.#number = number;
    this.#codec = codec;
    this.#absent = absent;
  }

  of(entry: Entry | undefined): Value {
    const field = entry && tryDecodeExtensions(entry.rest)?.get(this.#number);
    return field ? decode(this.#codec, field.content) : this.#absent;
  }

  /** The change of an entry that sets this field. Other fields stay, unknown ones too. */
  set({ rest }: Entry, value: Value): Entry {
    const fields = new Map(tryDecodeExtensions(rest));
    const content = encode(this.#codec, value);
    if (compareBytes(content, encode(this.#codec, this.#absent)) === 0) fields.delete(this.#number);
    else fields.set(this.#number, { version: 1, content });
    return { rest: encodeExtensions(fields) };
  }
}

export const entryFields = {
  /** Deletes that the member was asked for, and that are not in force yet (proposals.ts). */
  proposals: new EntryField(1, list(struct({ request: deleteCodec, fencesCount: uvarint, isRefused: boolean })), []),
  /** How often the member has voided the proposals of other stores (proposals.ts). */
  fences: new EntryField(2, list(struct({ store: text, count: uvarint })), []),
  /** The member is checking whether it may leave. Other nodes do not count on it meanwhile (departures.ts). */
  wantsToLeave: new EntryField(3, boolean, false),
  /** The `--retention` with which it joined, if that was shorter than the cluster's and so was not applied (retention.ts). */
  ignoredRetentionMs: new EntryField(4, uvarint, 0),
  /** The single node that its directory was before. The cluster continues the backups of that node (backup/ownership.ts). */
  grownFrom: new EntryField(5, optional(struct({ id: text, runsCount: uvarint })), undefined),
};
