export { allTimes, type ExportFormat, type ExportRange, type LeftOut } from './format.ts';
export { type ExportFormatName, exportFormatNames, exportFormats } from './formats.ts';
export { type ExportFrame, exportFramesType, type ExportNote, frameHead } from './frames.ts';
export { JsonLines, type NumberText } from './json-lines.ts';
export { type ExportNode, ofEachServer } from './metric-reader.ts';
export { openNodeLines } from './node-lines.ts';
export { NodeSource, parseSelector } from './node-source.ts';
export { searchTime } from './time-search.ts';
export { TextWriter } from './text.ts';
