// Collects the garbage of the calling thread at once. The inspector's way (start-garbage.ts) waits for the event loop, which a query
// does not reach while it evaluates.
import { setFlagsFromString } from 'node:v8';

let collect: NodeJS.GCFunction | undefined = globalThis.gc;

/** `shrinksHeap`: also returns the free pages of the heap to the system, which takes about five times as long. */
export function collectGarbage(shrinksHeap: boolean): void {
  // The flag is reset, because cached code is valid only for the flags that it was compiled with. All threads share the flag, so
  // another one may reset it too early.
  while (!collect) {
    setFlagsFromString('--expose-gc');
    collect = process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc') as typeof globalThis.gc;
    setFlagsFromString('--no-expose-gc');
  }
  collect({ type: 'major', execution: 'sync', flavor: shrinksHeap ? 'last-resort' : 'regular' });
}
