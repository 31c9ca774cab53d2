export { type AlertingSettings, alertingAt, type AlertmanagerSettings } from './alerting.ts';
export { globalAt, interval, namedTexts, parseGlobal, usualGlobal } from './global.ts';
