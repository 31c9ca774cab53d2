// Says whose queries a list lacks.
import { Notice } from '../../parts/notice.tsx';
import { type Coverage, coverageText } from './query-texts.ts';

export function CoverageNotice({ coverage }: { readonly coverage: Coverage }) {
  return coverage.isComplete ? null : (
    <Notice kind="warning" title="This list is incomplete">
      {coverageText(coverage)}
    </Notice>
  );
}
