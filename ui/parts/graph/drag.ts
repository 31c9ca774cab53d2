// Horizontal drags over an element, by mouse, pen or finger. The element needs `touch-action: pan-y`, or the browser takes a finger's drag.

/** From left to right, in shares of the element's width. */
export type DragSpan = readonly [from: number, to: number];

interface DragListener {
  /** Whether this press may begin a drag. */
  isWanted(press: PointerEvent): boolean;
  /** What the drag covers so far; undefined when it is over. */
  onSpan(span: DragSpan | undefined): void;
  onDrop(span: DragSpan): void;
}

/** A finger moves this far in a tap. */
const dragMinPx = 12;

export function fractionOf(element: Element, { clientX }: PointerEvent): number {
  const { left, width } = element.getBoundingClientRect();
  return Math.max(0, Math.min(1, (clientX - left) / width));
}

/** The listeners live as long as the element. */
export function followDrags(element: HTMLElement, listener: DragListener): void {
  let press: PointerEvent | undefined;
  const spanTo = (event: PointerEvent): DragSpan | undefined => {
    if (!press || Math.abs(event.clientX - press.clientX) < dragMinPx) return undefined;
    const from = fractionOf(element, press);
    const to = fractionOf(element, event);
    return from < to ? [from, to] : [to, from];
  };
  const end = (span: DragSpan | undefined): void => {
    if (press) listener.onSpan(undefined);
    press = undefined;
    if (span) listener.onDrop(span);
  };
  element.addEventListener('pointerdown', (event) => {
    press = event.isPrimary && event.button === 0 && listener.isWanted(event) ? event : undefined;
    if (press) element.setPointerCapture(event.pointerId);
  });
  element.addEventListener('pointermove', (event) => press && listener.onSpan(spanTo(event)));
  element.addEventListener('pointerup', (event) => end(spanTo(event)));
  element.addEventListener('pointercancel', () => end(undefined));
}
