export { ConfigFile } from './config-file.ts';
export { flag, list, section, textMap, wholeNumber } from './shapes.ts';
