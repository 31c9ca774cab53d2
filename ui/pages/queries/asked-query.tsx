// A query in a table: its expression, what was asked of it, by whom, and the way to the page Query.
import { Link } from 'wouter-preact';
import { visible } from '../../base/series.ts';
import {
  type AskedQuery,
  describeCall,
  describeSender,
  expressionOf,
  type QuerySender,
  queryPageAddress,
} from './query-texts.ts';

interface AskedQueryTextProps {
  readonly asked: AskedQuery;
  readonly sender: QuerySender;
  /** When the request came; ISO 8601. */
  readonly startTime: string;
  /** The member that has got it. */
  readonly node: string | undefined;
}

export function AskedQueryText({ asked, sender, startTime, node }: AskedQueryTextProps) {
  const expression = expressionOf(asked.params);
  const address = queryPageAddress(asked, Date.parse(startTime));
  return (
    <div class="asked-query">
      {expression !== '' && (
        <bdi class="series-name asked-expression">
          {visible(expression.replace(/\s*\n\s*/g, ' '))}
          {asked.isTruncated && ' …'}
        </bdi>
      )}
      <p class="quiet-text">
        <bdi>{visible(describeCall(asked))}</bdi>
        {' · '}
        <bdi>{visible(describeSender(sender))}</bdi>
        {node && ` · at ${node}`}
        {address && (
          <>
            {' · '}
            <Link href={address} class="unbroken">
              Open in Query
            </Link>
          </>
        )}
        {asked.isTruncated && ' · truncated'}
      </p>
    </div>
  );
}
