// Decodes many series of a generation in one call, for a block of a query. Any thread may do so, in a scratch region of its own.
import { fetchAhead } from './fetch-ahead';
import { DECODE_CORRUPT, decodeImage, writeImage } from './image';

/**
 * `outlines`: for each series the bytes of its outline u32, and the outline. `columns`: timestamps, values, and two spare ones, each for
 * `capacity` samples. Writes to `ends`, which needs room for twice `count`, the number of samples up to the end of each series. Returns the
 * number of series, which is lower if one has too many samples or a damaged chunk. A read of that series alone tells which it is.
 */
export function decodeMany(
  slot: u32,
  outlines: usize,
  count: u32,
  startMs: f64,
  endMs: f64,
  ends: usize,
  columns: usize,
  capacity: u32,
  image: usize,
  imageBytesMax: u32,
): u32 {
  for (let i: usize = 0, at = outlines; i < <usize>count; i++, at += 4 + load<u32>(at)) store<u32>(ends + (i << 2), load<u32>(at, 4));
  store<u32>(image, fetchAhead(slot, ends, count, startMs));
  const start = <i64>startMs;
  const end = <i64>endMs;
  const bytes = <usize>capacity << 3;
  const spare = columns + 2 * bytes;
  let filled: u32 = 0;
  for (let i: u32 = 0, at = outlines; i < count; i++, at += 4 + load<u32>(at)) {
    const imageBytes = writeImage(slot, at + 4, start, end, image, imageBytesMax);
    if (imageBytes > imageBytesMax) return i;
    if (imageBytes > 0) {
      const to = columns + (<usize>filled << 3);
      const added = decodeImage(image, imageBytes, start, end, to, to + bytes, capacity - filled, spare, spare + bytes, true, 0);
      if (added == DECODE_CORRUPT) return i;
      filled += added;
    }
    store<u32>(ends + (<usize>i << 2), filled);
  }
  return count;
}
