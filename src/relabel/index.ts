export { type Relabeling, relabelingOf, relabelingOfStep } from './relabeling.ts';
export { type RelabelStep, relabelStep } from './steps.ts';
