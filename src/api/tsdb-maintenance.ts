// /api/v1/admin/tsdb/clean_tombstones and …/snapshot: Prometheus's maintenance of a node's files.
import type { HttpHandler } from '../ports/index.ts';
import { invalidParameter, successAnswer } from './errors.ts';
import { badGoBoolean, readChangeParameters } from './parameters.ts';

export interface TsdbMaintenance {
  /** Resolves when the node's parts contain no deleted sample any more. */
  cleanDeleted(): Promise<void>;
  /** Resolves to the name of a directory in snapshots/. `isWithHead`: includes samples that are not in parts yet. */
  snapshot(isWithHead: boolean): Promise<string>;
}

export function cleanTombstonesHandler({ cleanDeleted }: Pick<TsdbMaintenance, 'cleanDeleted'>): HttpHandler {
  return async (request) => {
    await readChangeParameters(request, {});
    await cleanDeleted();
    return { status: 204, headers: {} };
  };
}

export function snapshotHandler({ snapshot }: Pick<TsdbMaintenance, 'snapshot'>): HttpHandler {
  return async (request) => {
    const parameters = await readChangeParameters(request, { once: ['skip_head'] });
    const skipsHead = parameters.boolean('skip_head', false, (text) =>
      invalidParameter('skip_head', `unable to parse boolean: ${badGoBoolean(text)}`),
    );
    return successAnswer({ name: await snapshot(!skipsHead) });
  };
}
