// The one notice of what the steps of a graph miss, with a button that runs the changed expressions.
import { useLoaded } from '../../base/loaded.ts';
import { visible } from '../../base/series.ts';
import { Notice } from '../notice.tsx';
import type { RangeFrame } from '../results/range-run.ts';
import type { Run } from '../results/runs.ts';
import { askMisses } from './misses.ts';

interface MissesNoticeProps {
  readonly run: Run<RangeFrame>;
  /** Gets all expressions, also those that stay as they are. */
  readonly onRun: (expressions: string[]) => void;
}

export function MissesNotice({ run: { frame, outcomes }, onRun }: MissesNoticeProps) {
  // A refresh moves the range by a step, which is not worth the cost of asking again.
  const { value } = useLoaded(frame.question, async (signal) => {
    const found = [];
    for (const { expression, badge, askedAs, failure } of outcomes) {
      const misses = askedAs || failure ? undefined : await askMisses(expression, frame, signal);
      found.push({ expression, badge, sentences: misses?.sentences ?? [], remedy: misses?.remedy });
    }
    return { question: frame.question, found };
  });
  const found = value?.question === frame.question ? value.found : [];
  const missing = found.filter(({ sentences }) => sentences.length > 0);
  if (missing.length === 0) return null;
  const changedCount = missing.filter(({ remedy }) => remedy).length;
  return (
    <Notice kind="info" title={`This graph ${changedCount > 0 ? 'misses' : 'may miss'} samples`}>
      {missing.map(({ badge, sentences, remedy }) => (
        <div key={badge} class="steps-miss">
          <p>
            {badge && <span class="badge">{badge}</span>}
            <bdi>{visible(sentences.join(' '))}</bdi>
          </p>
          {remedy && <code>{remedy.split('\n').map(visible).join('\n')}</code>}
        </div>
      ))}
      {changedCount > 0 && (
        <button type="button" onClick={() => onRun(found.map(({ expression, remedy }) => remedy ?? expression))}>
          {changedCount > 1 ? 'Run these instead' : 'Run this instead'}
        </button>
      )}
    </Notice>
  );
}
