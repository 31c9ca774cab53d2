// Entry of a thread that works for lanes, without a node around it.
import { SystemClock, workerStart } from '../../src/node/index.ts';
import { serveLanes } from '../../src/storage/head/lane-threads.ts';

const { start, channel } = workerStart();
serveLanes(channel, start as WebAssembly.Module, new SystemClock());
