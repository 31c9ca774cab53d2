// The log of simulated nodes. A checker judges what they do, and reads nothing that they say.
import type { Log } from '../src/ports/index.ts';

export const silentLog: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => silentLog };
