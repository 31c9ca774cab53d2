// Ends a query when it is pressed twice: the first time it asks, in its own place, and forgets it if nothing follows.
import { useEffect, useState } from 'preact/hooks';

const forgetMs = 4_000;

export const endings = { cancelled: 'Cancelled', finished: 'Finished', unknown: 'No response' };

interface EndButtonProps {
  readonly state: 'waiting' | 'running' | 'ending' | keyof typeof endings;
  readonly onEnd: () => Promise<void>;
}

export function EndButton({ state, onEnd }: EndButtonProps) {
  const [isAsking, setIsAsking] = useState(false);
  const [isSent, setIsSent] = useState(false);
  useEffect(() => {
    if (!isAsking) return undefined;
    const timer = window.setTimeout(() => setIsAsking(false), forgetMs);
    return () => window.clearTimeout(timer);
  }, [isAsking]);
  const ending = state in endings ? endings[state as keyof typeof endings] : undefined;
  const isDone = ending !== undefined || state === 'ending' || isSent;
  const press = (event: MouseEvent): void => {
    // The second press of a double click is no answer. Keys count none.
    if (isDone || event.detail > 1) return;
    setIsAsking(!isAsking);
    if (!isAsking) return;
    setIsSent(true);
    void onEnd().finally(() => setIsSent(false));
  };
  const text = ending ?? (isDone ? 'Cancelling …' : isAsking ? 'Really cancel?' : 'Cancel');
  return (
    // Not `disabled`, which would take the focus away.
    <button type="button" class={`end-button ${isAsking ? 'end-asking' : ''}`} aria-disabled={isDone} onClick={press}>
      <span aria-live="polite">{text}</span>
    </button>
  );
}
