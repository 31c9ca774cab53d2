export type { ReceiptFile } from '../receipt.ts';
export type { ImportMachine } from './blocks-storing.ts';
export { servePieceThread } from './piece-thread.ts';
export { type ImportListener, type ImportOrder, type ImportResult, importSource } from './source-import.ts';
export { importTextFile } from './text-import.ts';
