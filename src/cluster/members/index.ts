export { boolean, bytes, list, optional, struct, text } from '../codec.ts';
export { type Gathered, Members, type Roster } from './members.ts';
