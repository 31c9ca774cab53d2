export { RuleService } from './service.ts';
