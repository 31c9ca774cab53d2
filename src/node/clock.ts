// The real clock. Timers do not keep the process alive; its sockets do. A timer with a delay of 0 runs after all
// pending I/O events.
import { hourMs } from '../base/index.ts';
import type { Clock, Timer } from '../ports/index.ts';

export class SystemClock implements Clock {
  nowMs(): number {
    return Date.now();
  }

  monotonicMs(): number {
    return performance.now();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (delayMs <= 0) {
      const immediate = setImmediate(callback);
      return { cancel: () => clearImmediate(immediate) };
    }
    const handle = setTimeout(callback, delayMs);
    handle.unref();
    return { cancel: () => clearTimeout(handle) };
  }
}

export function keepProcessAlive(): Timer {
  const handle = setInterval(() => undefined, hourMs);
  return { cancel: () => clearInterval(handle) };
}
