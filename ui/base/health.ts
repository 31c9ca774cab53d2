// What is the matter with the cluster now, for the navigation of every page. Whoever asks for the status of the cluster tells it here,
// so that the navigation never contradicts the page Cluster.
import { signal } from '@preact/signals';
import { ask } from './node-api.ts';

export interface Health {
  readonly level: 'ok' | 'warning' | 'error';
  readonly text: string;
}

/** Levels differ in shape, not only in colour. */
export const healthMarks = { ok: '✓', warning: '!', error: '✕' } as const;

/** Undefined until the node has answered, and while it does not. */
export const health = signal<Health | undefined>(undefined);

/** Throws ApiFailure. */
export async function askClusterStatus<Status extends { readonly health?: Health }>(
  ended: AbortSignal,
): Promise<Status> {
  try {
    const { data } = await ask<Status>('status/cluster', {}, ended);
    health.value = data.health;
    return data;
  } catch (error) {
    if (!ended.aborted) health.value = undefined;
    throw error;
  }
}
