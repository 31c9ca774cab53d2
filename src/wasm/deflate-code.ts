// The fixed Huffman code of the text kernel's deflate (RFC 1951), made for the JSON of samples: digits are short, and so are repeats as
// long as a timestamp. A code is a number with its bits above the lowest byte, and their count in that byte.

const symbolsOf = (text: string): number[] => [...Buffer.from(text)];
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

/** Symbols up to 255 are bytes, 256 ends a block, and the others are lengths of repeats. */
const symbolsByBits: readonly (readonly [bits: number, symbols: readonly number[]])[] = [
  [4, symbolsOf('0123456789')],
  [6, [...symbolsOf('.'), ...range(265, 272)]],
  [8, [...symbolsOf('",'), ...range(257, 265), ...range(272, 286)]],
  [9, symbolsOf('abcdefghijklmnopqrstuvwxyz_:{}[]')],
];

/** The remaining symbols fill the code exactly, as decoders demand. */
function symbolLengths(): number[] {
  let shorterCount = 172;
  return range(0, 286).map(
    (symbol) => symbolsByBits.find(([, symbols]) => symbols.includes(symbol))?.[0] ?? (shorterCount-- > 0 ? 11 : 12),
  );
}

/** The shorter ones are for 17 to 32 bytes: the sample before. */
const distanceLengths = (): number[] => range(0, 30).map((symbol) => (symbol === 8 || symbol === 9 ? 4 : 5));

/** Huffman codes are sent from their highest bit, and everything else from its lowest. */
function reversed(bits: number, count: number): number {
  let result = 0;
  for (let i = 0; i < count; i++) result |= ((bits >> i) & 1) << (count - 1 - i);
  return result;
}

/** Codes count upwards in the order of their lengths, then of their symbols. */
function codesOf(lengths: readonly number[]): number[] {
  const codes = lengths.map(() => 0);
  for (let count = 1, next = 0; count <= 15; count++, next <<= 1) {
    for (const [symbol, length] of lengths.entries()) {
      if (length === count) codes[symbol] = (reversed(next++, count) << 8) | count;
    }
  }
  return codes;
}

/** The code of a repeat's length, with its extra bits. There are four symbols for each power of two, and one for the longest. */
function lengthCode(length: number, codes: readonly number[]): number {
  if (length === 258) return codes[285] as number;
  const rest = Math.max(0, length - 3);
  const extraCount = 29 - Math.clz32(rest | 4);
  const code = codes[257 + 4 * extraCount + (rest >> extraCount)] as number;
  return (code | ((rest & ((1 << extraCount) - 1)) << (8 + (code & 0xff)))) + extraCount;
}

/** Begins a block with its own code. The lengths take four bits each, and use none of the three symbols for runs. */
function blockHeader(symbols: readonly number[], distances: readonly number[]) {
  const fields: (readonly [bits: number, count: number])[] = [
    [0b100, 3],
    [symbols.length - 257, 5],
    [distances.length - 1, 5],
    [19 - 4, 4],
    ...range(0, 19).map((place) => [place < 3 ? 0 : 4, 3] as const),
    ...[...symbols, ...distances].map((length) => [reversed(length, 4), 4] as const),
  ];
  const bits = fields.flatMap(([field, count]) => range(0, count).map((i) => (field >> i) & 1));
  const header = new Uint8Array(Math.ceil(bits.length / 8));
  for (const [i, bit] of bits.entries()) header[i >> 3] = (header[i >> 3] as number) | (bit << (i & 7));
  return { header, headerBits: bits.length };
}

export interface DeflateCode {
  /** In the order of the kernel's layout: bytes and the end of a block, lengths from 0, distances. */
  readonly tables: readonly number[];
  /** The start of each block. Its last byte may be only partly used. */
  readonly header: Uint8Array;
  readonly headerBits: number;
}

export function deflateCode(): DeflateCode {
  const symbols = symbolLengths();
  const distances = distanceLengths();
  const codes = codesOf(symbols);
  const tables = [
    ...codes.slice(0, 257),
    ...range(0, 259).map((length) => lengthCode(length, codes)),
    ...codesOf(distances),
  ];
  return { tables, ...blockHeader(symbols, distances) };
}
