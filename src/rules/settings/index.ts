export { type AlertingSettings, alertingAt, alertingSection, type AlertmanagerSettings } from './alerting.ts';
export {
  globalAt,
  globalKeys,
  interval,
  namedTexts,
  parseGlobal,
  parseGlobalKeys,
  storedLabelsOf,
  usualGlobal,
  withVariables,
} from './global.ts';
