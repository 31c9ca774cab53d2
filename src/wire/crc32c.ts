// CRC-32C (Castagnoli), the checksum of Prometheus's files and of streamed answers of remote read. Node.js only has
// CRC-32.

const polynomial = 0x82f63b78;

/** Entry 256 × n + b is the remainder of the byte b with n zero bytes after it. So four bytes take one step. */
const table = Int32Array.from({ length: 4 * 256 }, (_, index) => {
  let rest = index & 255;
  for (let bit = 0; bit < 8 * (1 + (index >> 8)); bit++) rest = rest & 1 ? (rest >>> 1) ^ polynomial : rest >>> 1;
  return rest;
});

/** `before`: the checksum of the bytes before these. */
export function crc32c(bytes: Uint8Array, before = 0): number {
  let crc = ~before;
  let i = 0;
  for (; i + 4 <= bytes.length; i += 4) {
    crc =
      (table[768 + ((crc ^ (bytes[i] as number)) & 255)] as number) ^
      (table[512 + (((crc >>> 8) ^ (bytes[i + 1] as number)) & 255)] as number) ^
      (table[256 + (((crc >>> 16) ^ (bytes[i + 2] as number)) & 255)] as number) ^
      (table[(crc >>> 24) ^ (bytes[i + 3] as number)] as number);
  }
  for (; i < bytes.length; i++) crc = (table[(crc ^ (bytes[i] as number)) & 255] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}
