// Brings both ends of some series into the processor's cache. A query reads series in label order, and they lie in the order of
// their arrival. So each would wait for memory twice. In a loop as short as this one, the processor fetches many at once.
import { stateOf } from './generation';
import { RUN_FIRST_CHUNK, RUN_SLAB } from './run';

/** Any thread may call it. The result means nothing: WebAssembly has no prefetch, and the compiler removes a load that is not used. */
export function fetchAhead(slot: u32, refs: usize, count: u32): u32 {
  let sum: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const state = stateOf(slot, load<u32>(refs + (<usize>i << 2)));
    if (state != 0) sum += load<u32>(load<u32>(state, RUN_FIRST_CHUNK)) + load<u32>(load<u32>(state, RUN_SLAB));
  }
  return sum;
}
