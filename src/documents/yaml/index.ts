export { ConfigFile, portableText, printYaml } from './config-file.ts';
export {
  anyText,
  duration,
  flag,
  integer,
  list,
  mapOf,
  numberOf,
  oneOf,
  optionalText,
  section,
  textMap,
  wholeNumber,
} from './shapes.ts';
