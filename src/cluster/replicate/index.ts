export { type WriteCounters, Writer } from './write.ts';
export { shortfallsCodec } from './shortfalls.ts';
