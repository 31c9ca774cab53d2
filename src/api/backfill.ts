// /api/v1/rules/backfill: evaluates a recording rule for a part of a past range. The caller repeats the request until the range is done.
import { defaultTenant } from '../model/index.ts';
import type * as PromqlNumbers from '../promql/numbers/index.ts';
import type { HttpHandler } from '../ports/index.ts';
import { optionalTimeParameter } from './call.ts';
import { ApiError, successAnswer } from './errors.ts';
import { readChangeParameters } from './parameters.ts';

const modes = ['fill', 'preview', 'admit', 'refill'] as const;

/**
 * `fill` stores the results that are missing. The others replace a history: `preview` stores nothing, and `admit` only the first result of
 * each series. After the deletes, `refill` is like `fill`, but passes over what has stayed with other labels.
 */
export type BackfillMode = (typeof modes)[number];

export interface BackfillCall {
  readonly mode: BackfillMode;
  readonly tenant: string;
  readonly rule: string;
  /** Several rules may have one name. */
  readonly position: number;
  /** Inclusive. */
  readonly startMs: number;
  readonly endMs: number;
}

/** The rules with the name that was asked for. */
export interface NamedRules {
  readonly rulesCount: number;
  /** The recorded names that they may read. */
  readonly readNames: readonly string[];
}

/** Slots in a row at which a rule fails, with the first reason. */
export interface FailedSlots {
  readonly rule: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly slotsCount: number;
  readonly reason: string;
}

export interface BackfillPart extends NamedRules {
  /** With those of the rules that this one reads, if they read it in turn. */
  readonly samplesCount: number;
  /** The start of the next request. */
  readonly nextMs: number;
  readonly failures: readonly FailedSlots[];
}

/** Stored samples of one series, in a closed range. */
export interface PreviewedRun {
  readonly fromMs: number;
  readonly toMs: number;
  readonly samplesCount: number;
  /** Whether the rule has results to put in their place. */
  readonly isReplaced: boolean;
}

export interface PreviewedPart extends NamedRules {
  readonly nextMs: number;
  /** The stored series with the name of the rule. Their labels lack this name. */
  readonly series: readonly {
    readonly labels: Readonly<Record<string, string>>;
    readonly runs: readonly PreviewedRun[];
  }[];
  /** Nothing is replaced before this time, because the retention of `match` may have removed what the rule reads. */
  readonly sourcesWhole: { readonly fromMs: number; readonly match: string };
}

export function backfillHandler(
  backfill: (call: BackfillCall) => Promise<BackfillPart | PreviewedPart>,
  loadNumbers: () => Promise<typeof PromqlNumbers>,
  nowMs: () => number,
): HttpHandler {
  return async (request) => {
    const parameters = await readChangeParameters(request, { once: ['rule', 'position', 'start', 'end', 'mode'] });
    const numbers = await loadNumbers();
    const time = (name: string): number => optionalTimeParameter({ numbers }, { parameters }, name, Number.NaN);
    const startMs = time('start');
    const wantedEndMs = time('end');
    const endMs = Math.min(wantedEndMs, nowMs());
    const rule = parameters.get('rule');
    const position = parameters.integer('position', 0, 'position must be a number');
    if (rule === '' || Number.isNaN(startMs + endMs))
      throw new ApiError('bad_data', 'the parameters rule, start and end are required');
    const mode = modes.find((each) => each === (parameters.get('mode') || 'fill'));
    if (!mode) throw new ApiError('bad_data', `mode must be one of ${modes.join(', ')}`);
    const part = await backfill({ mode, tenant: request.tenant ?? defaultTenant, rule, position, startMs, endMs });
    // The future has no results. A caller that went on there would repeat its request until that time has come.
    return successAnswer(part.nextMs > endMs ? { ...part, nextMs: Math.max(part.nextMs, wantedEndMs + 1) } : part);
  };
}
