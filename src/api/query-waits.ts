// What a query has waited for before its evaluation, as Activity and Explain show it.

/**
 * `concurrency`: too many queries ran. `memory`: it had found too little, which includes that attempt. `worker`: its worker was busy with
 * other queries, or was starting.
 */
export type WaitReason = 'concurrency' | 'memory' | 'worker';
export type WaitTimes = Readonly<Record<WaitReason, number>>;

const secondsOf = (durationMs: number): number => Math.round(durationMs) / 1000;

export const waitSeconds = ({ concurrency, memory, worker }: WaitTimes): WaitTimes => ({
  concurrency: secondsOf(concurrency),
  memory: secondsOf(memory),
  worker: secondsOf(worker),
});
