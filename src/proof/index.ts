export { compareWithPrometheus, type ProofOrder } from './run.ts';
