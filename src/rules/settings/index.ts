export { type AlertingSettings, alertingAt, type AlertmanagerSettings } from './alerting.ts';
export { globalAt, interval, namedTexts, parseGlobal, storedLabelsOf, usualGlobal } from './global.ts';
