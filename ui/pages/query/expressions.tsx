// The editors, one below the other, and what can be done with all of them.
import type { CompletionSource } from '@codemirror/autocomplete';
import type { ComponentChildren } from 'preact';
import { useId, useRef } from 'preact/hooks';
import { askByForm } from '../../base/node-api.ts';
import { firstClick } from '../../parts/clicks.ts';
import { ExpressionEditor } from '../../parts/editor/editor.tsx';
import { commentsOf } from '../../parts/editor/selectors.ts';
import { badgeOf } from '../../parts/results/runs.ts';
import { type Draft, recent, remember, replacedDrafts, textsOf, withDraft } from './drafts.ts';

/** The code of these two is loaded with the first key. If that fails, typing goes on without them. */
const complete: CompletionSource = (context) =>
  import('../../loaded-later.ts').then(
    (later) => later.complete(context),
    () => null,
  );

const loadLint = () =>
  import('../../loaded-later.ts').then(
    (later) => later.lint,
    () => [],
  );

interface ExpressionsProps {
  readonly drafts: readonly Draft[];
  readonly onChange: (drafts: Draft[]) => void;
  readonly onRun: () => void;
  readonly onRemove: (id: number) => void;
  /** Further buttons. */
  readonly children: ComponentChildren;
}

export function Expressions({ drafts, onChange, onRun, onRemove, children }: ExpressionsProps) {
  const format = async (): Promise<void> => {
    const formatted = drafts.map(async ({ text }) => {
      try {
        // The node drops comments, as Prometheus does, so they are put above the expression.
        return [...commentsOf(text), (await askByForm<string>('format_query', { query: text })).data].join('\n');
      } catch {
        // What the node does not understand stays as it is; running it says why.
        return text;
      }
    });
    onChange(replacedDrafts(drafts, await Promise.all(formatted)));
  };
  /** Nothing that was written is lost: it is among the recent ones then. */
  const replace = (text: string): void => {
    remember(textsOf(drafts));
    onChange(replacedDrafts(drafts, [text]));
  };
  return (
    <div class="expressions">
      {drafts.map(({ id, text }, index) => {
        const badge = badgeOf(index, drafts.length);
        return (
          <div key={id} class="expression">
            {badge && <span class="badge">{badge}</span>}
            <ExpressionEditor
              label={`PromQL expression ${badge ?? ''}`.trim()}
              initialText={text}
              complete={complete}
              loadLint={loadLint}
              onChange={(written) => onChange(drafts.map((each) => (each.id === id ? { id, text: written } : each)))}
              onRun={onRun}
            />
            {drafts.length > 1 && (
              <button
                type="button"
                class="quiet"
                aria-label={`Remove expression ${badge}`}
                onClick={firstClick(() => onRemove(id))}
              >
                ✕
              </button>
            )}
          </div>
        );
      })}
      <div class="expression-actions">
        <button type="button" class="primary" onClick={onRun}>
          Run
        </button>
        <button type="button" onClick={() => onChange(withDraft(drafts, ''))}>
          Add expression
        </button>
        {children}
        <button type="button" class="quiet" onClick={() => void format()}>
          Format
        </button>
        <RecentMenu onChoose={replace} />
      </div>
    </div>
  );
}

function RecentMenu({ onChoose }: { readonly onChoose: (text: string) => void }) {
  const menu = useRef<HTMLDivElement>(null);
  const id = useId();
  if (recent.value.length === 0) return null;
  return (
    <>
      <button type="button" class="quiet" popovertarget={id}>
        Recent
      </button>
      <div ref={menu} id={id} popover="auto" class="menu recent">
        {recent.value.map((text) => (
          <button
            key={text}
            type="button"
            class="quiet series-name"
            onClick={() => {
              menu.current?.hidePopover();
              onChoose(text);
            }}
          >
            {text}
          </button>
        ))}
      </div>
    </>
  );
}
