// Uses the samples of a span, which a running origin may lose meanwhile.
import { hasCode } from '../base/index.ts';
import type { HalfOpenRange } from '../model/index.ts';
import type { OpenSpan, SpanOrigin } from './contracts.ts';

const attemptsMax = 3;

/** Opens the span again if `use` throws SPAN_LOST. */
export async function withSpan<Result>(
  origin: SpanOrigin,
  span: HalfOpenRange,
  use: (open: OpenSpan) => Promise<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    const open = await origin.open(span);
    try {
      return await use(open);
    } catch (error) {
      if (attempt === attemptsMax || !hasCode(error, 'SPAN_LOST')) throw error;
    } finally {
      await open.release();
    }
  }
}
