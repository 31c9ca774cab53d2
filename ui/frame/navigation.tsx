// The links to the pages. They show a cluster in trouble, and on a phone that more of them lie to the side.
import { useEffect, useRef, useState } from 'preact/hooks';
import { Link, useLocation } from 'wouter-preact';
import { askClusterStatus, health, healthMarks } from '../base/health.ts';
import { useLoaded } from '../base/loaded.ts';
import { nodeUrl } from '../base/node-api.ts';
import { seesNode, user } from '../base/user.ts';
import { type Page, pages } from '../pages.ts';

const healthRefreshMs = 5_000;
const clusterPath = 'cluster';

export function Navigation() {
  const [path] = useLocation();
  const row = useRef<HTMLElement>(null);
  const [more, setMore] = useState({ before: false, after: false });
  const measure = (): void => {
    const { scrollLeft = 0, scrollWidth = 0, clientWidth = 0 } = row.current ?? {};
    setMore({ before: scrollLeft > 1, after: scrollLeft + clientWidth < scrollWidth - 1 });
  };
  useEffect(() => {
    // Also called once at the beginning, so after each change of the page.
    const observer = new ResizeObserver(() => {
      const current = row.current?.querySelector<HTMLElement>('[aria-current]');
      if (row.current && current) {
        row.current.scrollLeft = current.offsetLeft - (row.current.clientWidth - current.offsetWidth) / 2;
      }
      measure();
    });
    if (row.current) for (const element of [row.current, ...row.current.children]) observer.observe(element);
    return () => observer.disconnect();
  }, [path]);
  // For the pointer only: with keys, the row follows the focus.
  const arrow = (side: keyof typeof more, text: string, direction: number) =>
    more[side] && (
      <button
        type="button"
        class={`frame-more frame-more-${side}`}
        tabIndex={-1}
        aria-hidden="true"
        onClick={() => row.current?.scrollBy({ left: (direction * row.current.clientWidth) / 2, behavior: 'smooth' })}
      >
        {text}
      </button>
    );
  return (
    <div class="frame-pages">
      <nav ref={row} aria-label="Pages" onScroll={measure}>
        {pages
          .filter(
            ({ isOfNode, isOfSeries }) =>
              isOfSeries || (!user.value?.series && (!isOfNode || user.value?.isOperator !== false)),
          )
          .map((page) => (
            <PageLink key={page.path} page={page} />
          ))}
        <a href={`${nodeUrl.href}docs/`}>Docs</a>
      </nav>
      {arrow('before', '‹', -1)}
      {arrow('after', '›', 1)}
    </div>
  );
}

function PageLink({ page }: { readonly page: Page }) {
  const [path] = useLocation();
  const isStart = page === pages[0] && !pages.some((each) => path === `/${each.path}`);
  const isCurrent = isStart || path === `/${page.path}`;
  const { level = 'ok', text } = (page.path === clusterPath && health.value) || {};
  return (
    <Link href={`/${page.path}`} aria-current={isCurrent ? 'page' : undefined}>
      {page.title}
      {level !== 'ok' && (
        <span class={`health-mark health-${level}`} role="img" aria-label={level} title={text}>
          {healthMarks[level]}
        </span>
      )}
    </Link>
  );
}

/** A line below the links, because on a phone the link to the page Cluster may be out of sight. That page has its own headline. */
export function Trouble() {
  const [path] = useLocation();
  // The status is slow, or fails, especially when there is trouble. Neither may put off the next question.
  const isAsked = seesNode();
  useLoaded(
    `health ${isAsked}`,
    async (signal) => isAsked && askClusterStatus(signal).catch(() => undefined),
    healthRefreshMs,
    0,
  );
  const { level = 'ok', text } = health.value ?? {};
  return (
    <div aria-live="polite">
      {level !== 'ok' && path !== `/${clusterPath}` && (
        <p class={`frame-trouble health-${level}`}>
          {text} <Link href={`/${clusterPath}`}>See why</Link>
        </p>
      )}
    </div>
  );
}
