// Copies a decoded request from the memory of one wire kernel to that of another, where it gets the same addresses
// (kernels/wire/handover.ts). The copy has the length of the list of places (u32), the list, and then the bytes of each place.

/** `list`: address and length of each place in `memory`. */
export function copyPlaces(memory: ArrayBufferLike, list: Uint8Array): Uint8Array<ArrayBuffer> {
  const places = new Uint32Array(list.buffer, list.byteOffset, list.length / 4);
  let at = 4 + list.length;
  const copy = new Uint8Array(places.reduce((sum, word, i) => (i % 2 === 1 ? sum + word : sum), at));
  new DataView(copy.buffer).setUint32(0, list.length, true);
  copy.set(list, 4);
  for (let i = 0; i < places.length; i += 2) {
    const place = new Uint8Array(memory, places[i], places[i + 1]);
    copy.set(place, at);
    at += place.length;
  }
  return copy;
}

export function restorePlaces(memory: ArrayBufferLike, copy: Uint8Array): void {
  const view = new DataView(copy.buffer, copy.byteOffset);
  const bytes = new Uint8Array(memory);
  const listEnd = 4 + view.getUint32(0, true);
  for (let place = 4, at = listEnd; place < listEnd; place += 8) {
    const end = at + view.getUint32(place + 4, true);
    bytes.set(copy.subarray(at, end), view.getUint32(place, true));
    at = end;
  }
}
