// Where the time of a query's longest run went.
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { Dialog } from '../../parts/dialog.tsx';
import { FailureNotice, Notice } from '../../parts/notice.tsx';
import { Way } from '../../parts/way.tsx';
import type { Span } from '../../parts/way-rows.ts';
import { type AskedQuery, expressionOf } from './query-texts.ts';

interface WayDialogProps {
  readonly query: AskedQuery & { readonly longest: { readonly traceId: string; readonly spanId: string } };
  readonly onClose: () => void;
}

export function WayDialog({ query, onClose }: WayDialogProps) {
  const { traceId, spanId } = query.longest;
  const { value, error } = useLoaded(
    spanId,
    async (signal) =>
      (await ask<{ readonly spans: readonly Span[] }>(`status/trace/${traceId}`, { spanId }, signal)).data,
  );
  return (
    <Dialog title="Where the time went" onClose={onClose}>
      <div class="way-dialog">
        <code>{visible(expressionOf(query.params))}</code>
        {value && <Way spans={value.spans} />}
        {error?.type === 'not_found' ? (
          <Notice kind="info" title="This trace is no longer available">
            The node keeps the traces of its last thousand requests. For a new one, open the query on the Query page and
            choose Explain.
          </Notice>
        ) : (
          error && <FailureNotice failure={error} />
        )}
      </div>
    </Dialog>
  );
}
