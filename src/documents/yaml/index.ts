export { ConfigFile, portableText, printYaml } from './config-file.ts';
export { flag, integer, list, mapOf, numberOf, section, textMap, wholeNumber } from './shapes.ts';
