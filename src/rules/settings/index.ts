export { type AlertingSettings, alertingAt, alertingSection, type AlertmanagerSettings } from './alerting.ts';
export { globalAt, globalKeys, interval, namedTexts, parseGlobal, storedLabelsOf, usualGlobal } from './global.ts';
