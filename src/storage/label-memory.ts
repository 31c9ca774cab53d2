// Estimates how much memory the labels of series take in JavaScript. With it, a query for too many series fails at its limit and does not
// end its worker.
import type { Labels } from '../model/index.ts';

/** Typical size of one series' labels and of the objects around them. Most label strings are short, or shared with other series. */
export const labelsBytesUsual = 600;
/** The part of that which a selected series takes while its labels are not decoded: its places in the sources, and its objects. */
export const selectedBytes = 128;
/** Memory that a string in a list takes in addition to its characters. */
const listedTextBytes = 80;
/** `labelsBytesUsual` covers strings up to this length. */
const usualTextLength = 64;

/**
 * Bytes of long strings that `labelsBytesUsual` does not cover. A string that equals the neighbour's at the same place counts as shared.
 */
export function longTextBytes({ pairs }: Labels, neighbour?: Labels): number {
  let bytes = 0;
  for (let i = 1; i < pairs.length; i += 2) {
    const value = pairs[i] as string;
    if (value.length > usualTextLength && value !== neighbour?.pairs[i]) bytes += value.length;
  }
  return bytes;
}

/** Memory of a name or value in a list. */
export function listedBytes(text: string): number {
  return listedTextBytes + text.length;
}
