export type * from './ast.ts';
export { resolveDurations } from './durations.ts';
export { languageFeatures } from './features.ts';
export { formatPosition, PromqlParseError } from './parse-error.ts';
export { parseExpression, parseMetric, parseSelector } from './parser.ts';
export { toParseQueryJson } from './parse-query-json.ts';
export { childrenOf, expressionToString, formatExpression, regexSizeOfQuery, selectorsOf } from './printer.ts';
export { describeType, typeOf } from './type-check.ts';
export { describeCharacter, quoteText as quoteGoText, unquoteText } from './quote.ts';
