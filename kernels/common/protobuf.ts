// The wire format of protobuf (protobuf.dev, "Encoding"), as far as the kernels need it: varints, and the bounds of fields. Lengths are
// compared with the remaining space and never added first, so they cannot overflow.

/** Wire types. */
export const wireVarint: u32 = 0;
export const wireFixed64: u32 = 1;
export const wireBytes: u32 = 2;
export const wireFixed32: u32 = 5;

/** Address after the last varint that was read; 0 if it was cut off or longer than 10 bytes. */
export let varintEnd: usize = 0;

export function varintFailed(): bool {
  return varintEnd == 0;
}

/** Reads a varint of up to 10 bytes. Bits above 64 are dropped, as in all protobuf readers. The caller must check `varintEnd`. */
export function readVarint(at: usize, end: usize): u64 {
  let value: u64 = 0;
  for (let shift: u64 = 0; shift < 70; shift += 7) {
    if (at >= end) break;
    const byte: u64 = load<u8>(at++);
    value |= (byte & 127) << shift;
    if (byte < 128) {
      varintEnd = at;
      return value;
    }
  }
  varintEnd = 0;
  return 0;
}

/** Number and wire type of the last field that `readField` has read. */
export let fieldNumber: u32 = 0;
export let fieldWireType: u32 = 0;
/** Start of the field's content; for a bytes field, after its length. */
export let fieldContent: usize = 0;

/** Reads the header of the field at `at`, and returns the end of the field, or 0 if it is malformed or a group. May load from the slack. */
export function readField(at: usize, end: usize): usize {
  // Nearly all fields are messages or texts, with a tag of one byte and a length of one or two.
  const head = load<u32>(at);
  if ((head & 0x87) == wireBytes && (head & 0x78) != 0 && (head & 0x808000) != 0x808000) {
    const isLong = (head >> 15) & 1;
    const headBytes = 2 + isLong;
    const bytesCount = headBytes + (((head >> 8) & 0x7f) | ((head >> 9) & 0x3f80 & -isLong));
    fieldNumber = (head & 0x78) >> 3;
    fieldWireType = wireBytes;
    fieldContent = at + headBytes;
    return at < end && <usize>bytesCount <= end - at ? at + bytesCount : 0;
  }
  // The others are mostly times and values, of eight bytes.
  if ((head & 0x87) == wireFixed64 && (head & 0x78) != 0) {
    fieldNumber = (head & 0x78) >> 3;
    fieldWireType = wireFixed64;
    fieldContent = at + 1;
    return at < end && end - at > 8 ? at + 9 : 0;
  }
  return readAnyField(at, end);
}

function readAnyField(at: usize, end: usize): usize {
  const tag = readVarint(at, end);
  if (varintEnd == 0 || tag < 8 || tag > 0xffffffff) return 0;
  fieldNumber = <u32>tag >> 3;
  fieldWireType = <u32>tag & 7;
  fieldContent = varintEnd;
  if (fieldWireType == wireBytes) {
    const length = readVarint(fieldContent, end);
    if (varintEnd == 0) return 0;
    fieldContent = varintEnd;
    return length <= <u64>(end - fieldContent) ? fieldContent + <usize>length : 0;
  }
  if (fieldWireType == wireVarint) {
    readVarint(fieldContent, end);
    return varintEnd;
  }
  const width: usize = fieldWireType == wireFixed64 ? 8 : fieldWireType == wireFixed32 ? 4 : 0;
  return width != 0 && end - fieldContent >= width ? fieldContent + width : 0;
}

/** Returns the end. */
export function writeVarint(start: usize, value: u64): usize {
  let at = start;
  let rest = value;
  for (; rest >= 128; rest >>= 7) store<u8>(at++, <u8>rest | 128);
  store<u8>(at, <u8>rest);
  return at + 1;
}
