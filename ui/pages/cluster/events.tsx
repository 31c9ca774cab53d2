// What is wrong or under way, the worst first: what happened, what is at risk, what the cluster does about it, and what to do.
import { roughSpan } from '../../base/spans.ts';
import { isAdmin } from '../../base/user.ts';
import type { ShownEvent } from '../../../src/api/status-pages.ts';
import { withCodeAndLinks } from '../../parts/manual-links.tsx';
import type { Farewell } from './farewell.tsx';

interface EventsProps {
  readonly events: readonly ShownEvent[];
  readonly onFarewell: (farewell: Farewell) => void;
}

export function Events({ events, onFarewell }: EventsProps) {
  return (
    <section aria-label="In progress" class="cluster-events" aria-live="polite">
      {events.map((event) => {
        const { node } = event;
        return (
          <article key={`${event.node} ${event.what.replaceAll(/\d+/g, '')}`} class={`notice notice-${event.level}`}>
            <strong>{withCodeAndLinks(event.what)}</strong>
            {(event.risk || event.doing) && (
              <p>{withCodeAndLinks([event.risk, event.doing].filter(Boolean).join(' '))}</p>
            )}
            {event.progress !== undefined && (
              <p class="cluster-progress">
                <progress aria-label={event.what} max={1} value={event.progress} />
                {Math.floor(100 * event.progress)} %
                {event.leftMs !== undefined && `, about ${roughSpan(event.leftMs)} left`}
              </p>
            )}
            {event.remedy && (
              <p class="cluster-remedy">
                {withCodeAndLinks(event.remedy)}{' '}
                {event.advisesRemoval && node && isAdmin() && (
                  <button type="button" onClick={() => onFarewell({ kind: 'remove', node })}>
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
