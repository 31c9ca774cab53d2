export { type Comments, readComments } from './comments.ts';
export { readProtobuf } from './protobuf.ts';
export { readLabelPairs } from './protobuf-messages.ts';
export { ExposedSamples } from './samples.ts';
export { readTextLines } from './text-lines.ts';
