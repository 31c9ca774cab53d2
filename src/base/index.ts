export { areEqualArrays, concatenated, countUpTo, firstNotBefore, lowerBound, sumOf } from './arrays.ts';
export { assert, AssertionFailure, present, unreachable } from './assert.ts';
export { discard, discardIfLarge, discardUnlessPooled, isLarge } from './buffers.ts';
export { failTestUnlessPlanted, fallBackTo, isBug, onBug, reportIfBug, settleAll } from './bugs.ts';
export { ByteReader, ByteWriter, compareBytes, signed, utf8Text } from './bytes.ts';
export { type Check, mapChecked, noCheck, sortChecked, throttled } from './checks.ts';
export { editDistance, nearName } from './edit-distance.ts';
export type { ErrorCode, SystemCode } from './error-codes.ts';
export {
  codeOf,
  composeText,
  type ErrorFields,
  errorMessage,
  errorText,
  errorFields,
  hasCode,
  isInterruption,
  nothingStored,
  receivedCode,
  textUnder,
  TimbalaError,
} from './errors.ts';
export { hashBytes, hashText, mixBits } from './hash.ts';
export { addPartition, holdsPartition, partitionsBytes, partitionsCount, windowMs } from './partitions.ts';
export { beside } from './paths.ts';
export { type Handlers, RpcPeer, type Served, Transferred } from './rpc.ts';
export { SeededRandom } from './random.ts';
export { shellWord } from './shell.ts';
export { checked, runWithoutPause, uncounted, type Steps } from './steps.ts';
export { tableRows } from './table.ts';
export { type Attributes, Span, Trace } from './trace.ts';
export {
  hiddenText,
  isLoopback,
  isPublicParameter,
  maskedQuery,
  maskedUrl,
  plainHost,
  proxyUrlForm,
  proxyUrlOf,
} from './urls.ts';
export * from './units.ts';
export { remembering } from './remembering.ts';
export { hasWords, wordsOf } from './word-search.ts';
