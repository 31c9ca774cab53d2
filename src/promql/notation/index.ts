export { encodeHistograms, type ScriptHistogram } from './histograms.ts';
export { parseNumber, parseValues, type ScriptValue } from './values.ts';
