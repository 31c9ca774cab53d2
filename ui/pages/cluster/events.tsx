// What is wrong or under way, the worst first: what happened, what is at risk, what the cluster does about it, and what to do.
import { roughSpan } from '../../base/spans.ts';
import type { ShownEvent, ShownMember } from '../../../src/api/status-pages.ts';
import type { Farewell } from './farewell.tsx';

interface EventsProps {
  readonly events: readonly ShownEvent[];
  readonly members: readonly ShownMember[];
  readonly onFarewell: (farewell: Farewell) => void;
}

export function Events({ events, members, onFarewell }: EventsProps) {
  return (
    <section aria-label="Under way" class="cluster-events" aria-live="polite">
      {events.map((event) => {
        const away = members.find(({ name, presence }) => name === event.node && presence === 'away');
        return (
          <article key={`${event.node} ${event.what.replaceAll(/\d+/g, '')}`} class={`notice notice-${event.level}`}>
            <strong>{event.what}</strong>
            {(event.risk || event.doing) && <p>{[event.risk, event.doing].filter(Boolean).join(' ')}</p>}
            {event.progress !== undefined && (
              <p class="cluster-progress">
                <progress aria-label={event.what} max={1} value={event.progress} />
                {Math.floor(100 * event.progress)} %
                {event.leftMs !== undefined && `, about ${roughSpan(event.leftMs)} left`}
              </p>
            )}
            {(event.remedy || away) && (
              <p class="cluster-remedy">
                {event.remedy}{' '}
                {away && (
                  <button type="button" onClick={() => onFarewell({ kind: 'remove', node: away.name })}>
                    Remove …
                  </button>
                )}
              </p>
            )}
          </article>
        );
      })}
    </section>
  );
}
