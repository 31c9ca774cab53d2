// Says what went wrong, or what a result lacks, and what to do about it.
import { signal } from '@preact/signals';
import { type ComponentChildren, type RefObject, toChildArray } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { RetriedFailure } from '../base/loaded.ts';
import { type ApiFailure, truncatedWarning } from '../base/node-api.ts';
import { withCodeAndLinks, withManualLinks } from './manual-links.tsx';

interface NoticeProps {
  readonly kind: 'error' | 'warning' | 'info';
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Notice({ kind, title, children }: NoticeProps) {
  return (
    <div class={`notice notice-${kind}`} role={kind === 'error' ? 'alert' : 'status'}>
      <strong>{withCodeAndLinks(title)}</strong>
      {children !== undefined && (
        <div>
          {toChildArray(children).map((child) => (typeof child === 'string' ? withCodeAndLinks(child) : child))}
        </div>
      )}
    </div>
  );
}

const failures: Readonly<Record<string, readonly [title: string, remedy: string]>> = {
  unreachable: ['No response', ''],
  unavailable: ['The node is not ready for queries', 'It is starting, joining its cluster, or overloaded.'],
  timeout: ['The query took too long', 'Try a shorter range, a larger step, or fewer series.'],
  execution: ['The query failed', ''],
  forbidden: ['Permission denied', ''],
  bad_data: ['The request is invalid', ''],
};

interface FailureNoticeProps {
  readonly failure: ApiFailure;
  /** What has not happened, such as "The member was not removed". The default suits a request that only reads. */
  readonly title?: string | undefined;
  /** The letter of the expression that has failed, if there are several. */
  readonly badge?: string | undefined;
}

export function FailureNotice({ failure, title: givenTitle, badge }: FailureNoticeProps) {
  const [usualTitle, advice] = failures[failure.type] ?? ['Something went wrong', ''];
  const title = givenTitle ?? usualTitle;
  // The advice is for queries, like the usual title.
  const remedy =
    `${givenTitle ? '' : advice} ${failure instanceof RetriedFailure ? 'This page retries automatically.' : ''}`.trim();
  return (
    <Notice kind="error" title={badge ? `Expression ${badge}: ${title}` : title}>
      <p class="notice-text">{withManualLinks(failure.message)}</p>
      {remedy && <p>{remedy}</p>}
    </Notice>
  );
}

/** By these words the node says that a result may lack samples. */
export const isPartial = (warning: string): boolean => /may be missing|truncated/.test(warning);

const explain = (warning: string): string =>
  warning === truncatedWarning
    ? 'More series match than are shown. Use an aggregation such as sum by (…) or topk(10, …) to reduce their number.'
    : warning;

interface Annotated {
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
}

/** A member that is down, or a damaged file, is about the whole page, though every answer tells of it. */
const isOfPage = (warning: string): boolean => warning.includes('may be missing');

/** Such warnings, by their places on the page. */
const placed = signal<ReadonlyMap<Element, readonly string[]>>(new Map());

/** The `warnings` that no earlier place shows. A dialog covers the page, so it shows all. */
function useFirstWarnings(place: RefObject<Element | null>, warnings: readonly string[]): readonly string[] {
  const own = warnings.filter(isOfPage);
  useLayoutEffect(() => {
    const element = place.current;
    if (!element || own.length === 0 || element.closest('dialog')) return undefined;
    placed.value = new Map(placed.peek()).set(element, own);
    return () => {
      placed.value = new Map([...placed.peek()].filter(([other]) => other !== element));
    };
  }, [own.join('\n')]);
  const all = placed.value;
  const element = place.current;
  if (!element || !all.has(element)) return warnings;
  const earlier = [...all].filter(
    ([other]) => other.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING,
  );
  return warnings.filter((warning) => !earlier.some(([, texts]) => texts.includes(warning)));
}

/** Warnings and infos of an answer; a partial result comes first and says that it is one. */
export function Annotations({ warnings: given, infos }: Annotated) {
  const place = useRef<HTMLElement>(null);
  const warnings = useFirstWarnings(place, given);
  const groups = [
    ['warning', 'Partial result', warnings.filter(isPartial)],
    ['warning', 'Warning', warnings.filter((warning) => !isPartial(warning))],
    ['info', 'Note', infos],
  ] as const;
  return (
    <>
      <span ref={place} hidden />
      {groups.map(
        ([kind, title, texts]) =>
          texts.length > 0 && (
            <Notice key={title} kind={kind} title={title}>
              <ul>
                {[...new Set(texts)].map((text) => (
                  <li key={text}>{withCodeAndLinks(explain(text))}</li>
                ))}
              </ul>
            </Notice>
          ),
      )}
    </>
  );
}
