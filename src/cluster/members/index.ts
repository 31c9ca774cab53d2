export { bytes, list, optional, struct, text } from '../codec.ts';
export { Members } from './members.ts';
