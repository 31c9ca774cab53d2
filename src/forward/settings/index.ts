export { entryNamesIn, type ForwardEntry, forwardingAt, type ForwardSettings } from './entries.ts';
export { forwardShape, remoteWriteShape } from './entry-shape.ts';
