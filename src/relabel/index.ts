export { type Relabeling, relabelingOf } from './relabeling.ts';
export { type RelabelStep, relabelStep } from './steps.ts';
