export { bytes, list, optional, struct, text } from '../codec.ts';
export { type Gathered, Members } from './members.ts';
