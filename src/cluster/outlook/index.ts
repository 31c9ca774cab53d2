export { Backlog } from './backlog.ts';
export {
  aloneText,
  type ClusterEvent,
  farewellEvent,
  fillLines,
  type MemberOutlook,
  onlyCopyText,
  type Outlook,
  outlookOf,
  type Tolerance,
} from './outlook.ts';
export { type Heard, type MemberReport, type Presence, Reports, type MemberVitals } from './reports.ts';
