export { ConfigFile } from './config-file.ts';
export { flag, list, mapOf, section, textMap, wholeNumber } from './shapes.ts';
