export { type AlertingSettings, alertingAt, type AlertmanagerSettings, type RelabelStep } from './alerting.ts';
export { duration, globalAt, interval, namedTexts, parseGlobal, usualGlobal } from './global.ts';
