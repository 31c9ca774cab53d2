// Problems, each with the members that have it and its remedy.
import type { ListedProblem } from '../../src/api/problem-pages.ts';
import { problems as answer } from '../base/problems.ts';
import { Notice } from './notice.tsx';
import { TextToCopy } from './text-to-copy.tsx';

export function ProblemList({ problems }: { readonly problems: readonly ListedProblem[] }) {
  return (
    <div class="problem-list">
      {problems.map(({ level, what, remedy, line, nodes }) => (
        // Numbers change while a problem lasts.
        <Notice key={`${nodes.join()} ${what.replaceAll(/\d+ /g, '')}`} kind={level} title={what}>
          {nodes.length > 0 && (
            <p class="problem-nodes">
              On{' '}
              {nodes.map((node) => (
                <bdi key={node} class="badge">
                  {node}
                </bdi>
              ))}
            </p>
          )}
          {remedy}
          {line !== undefined && <TextToCopy text={line} />}
        </Notice>
      ))}
    </div>
  );
}

/** For a page that shows what the files configure. It would otherwise look as if a refused file were in effect. */
export function RefusedFiles() {
  const refused = answer.value.page?.problems.filter(({ topic }) => topic === 'configuration') ?? [];
  return refused.length > 0 ? <ProblemList problems={refused} /> : null;
}
