export { addSample, numberOf, specialBits } from './numbers.ts';
export { type ExpositionReading, readOpenMetrics } from './openmetrics.ts';
export { cutOff, inQuotes, shortened, TextProblem } from './problem.ts';
export { type ImportedSeries, SampleSender } from './sample-sender.ts';
export { escapeStyles, type TextLabels, parseSeries } from './series-parser.ts';
export { lineCharactersMax, type TextFinding, TextSource } from './text-source.ts';
export { timeOf, TimeReader, type TimeReading, timeUnits } from './times.ts';
export { type TextTerms, translateText } from './translate.ts';
