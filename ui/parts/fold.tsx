// A line that opens to its details, which are drawn and loaded only then.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

interface FoldProps {
  readonly class?: string;
  readonly summary: ComponentChildren;
  /** Whether it is open until somebody opens or closes it. */
  readonly opens?: boolean;
  readonly children: ComponentChildren;
}

export function Fold({ class: className, summary, opens = false, children }: FoldProps) {
  const [chosen, setChosen] = useState<boolean>();
  const isOpen = chosen ?? opens;
  return (
    <details
      class={className}
      open={isOpen}
      onToggle={({ currentTarget: { open } }) => open !== isOpen && setChosen(open)}
    >
      <summary>{summary}</summary>
      {/* What somebody works with stays open, also when `opens` ends. */}
      {isOpen && <div onFocusIn={() => setChosen(true)}>{children}</div>}
    </details>
  );
}
