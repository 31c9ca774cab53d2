// /api/v1/rules/backfill: evaluates a recording rule for a part of a past range. The caller repeats the request until the range is done.
import { defaultTenant } from '../model/index.ts';
import type * as PromqlNumbers from '../promql/numbers/index.ts';
import type { HttpHandler } from '../ports/index.ts';
import { optionalTimeParameter } from './call.ts';
import { ApiError, successAnswer } from './errors.ts';
import { readChangeParameters } from './parameters.ts';

export interface BackfillCall {
  readonly tenant: string;
  readonly rule: string;
  /** Several rules may have one name. */
  readonly position: number;
  /** Inclusive. */
  readonly startMs: number;
  readonly endMs: number;
}

export interface BackfillPart {
  readonly samplesCount: number;
  /** The start of the next request. */
  readonly nextMs: number;
  /** The number of rules with this name. */
  readonly rulesCount: number;
}

export function backfillHandler(
  backfill: (call: BackfillCall) => Promise<BackfillPart>,
  loadNumbers: () => Promise<typeof PromqlNumbers>,
  nowMs: () => number,
): HttpHandler {
  return async (request) => {
    const parameters = await readChangeParameters(request, { once: ['rule', 'position', 'start', 'end'] });
    const numbers = await loadNumbers();
    const time = (name: string): number => optionalTimeParameter({ numbers }, { parameters }, name, Number.NaN);
    const [startMs, endMs] = [time('start'), Math.min(time('end'), nowMs())];
    const [rule, position] = [parameters.get('rule'), parameters.integer('position', 0, 'position must be a number')];
    if (rule === '' || Number.isNaN(startMs + endMs))
      throw new ApiError('bad_data', 'the parameters rule, start and end are needed');
    return successAnswer(await backfill({ tenant: request.tenant ?? defaultTenant, rule, position, startMs, endMs }));
  };
}
