export { RuleService } from './service.ts';
export { UsualOffset } from './usual-offset.ts';
