// Long lists draw the rows that can be seen, and more as somebody scrolls.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

const rowsAtOnce = 200;

/**
 * How many of `count` items to draw, and an element to put behind them: more are drawn when it comes near. With `firstCount`, the
 * element is a button.
 */
export function useGrowth(count: number, firstCount?: number): readonly [drawnCount: number, end: ComponentChildren] {
  const [drawnCount, setDrawnCount] = useState(firstCount ?? rowsAtOnce);
  const end = useRef<HTMLDivElement>(null);
  const isWhole = drawnCount >= count;
  useEffect(() => {
    if (!end.current || isWhole) return undefined;
    const observer = new IntersectionObserver(
      (entries) => {
        if (entries.some(({ isIntersecting }) => isIntersecting)) setDrawnCount((before) => before + rowsAtOnce);
      },
      { rootMargin: '600px' },
    );
    observer.observe(end.current);
    return () => observer.disconnect();
  }, [drawnCount, isWhole]);
  if (isWhole) return [drawnCount, null];
  if (firstCount === undefined) return [drawnCount, <div ref={end} class="table-end" />];
  return [
    drawnCount,
    <p class="table-more">
      Showing {drawnCount.toLocaleString('en')} of {count.toLocaleString('en')}.{' '}
      <button type="button" class="link" onClick={() => setDrawnCount(drawnCount + rowsAtOnce)}>
        Show more
      </button>
    </p>,
  ];
}
