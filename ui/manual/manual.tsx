// Entry of the manual's pages (scripts/build-manual.mjs). They can be read without it: it adds the search and the chosen theme.
import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { useLoaded } from '../base/loaded.ts';
import { nodeUrl } from '../base/node-api.ts';
// oxlint-disable-next-line import/no-unassigned-import -- loading it applies the theme
import '../base/settings.ts';
import { Caveat } from '../parts/caveat.tsx';
import { findSections, type Section } from './sections.ts';

const shownMax = 30;
const loadTimeoutMs = 60_000;

const addressOf = ({ link }: Section): string => `${nodeUrl.href}docs/${link}`;

async function loadSections(signal: AbortSignal): Promise<Section[]> {
  const response = await fetch(`${nodeUrl.href}docs/search.json`, {
    signal: AbortSignal.any([signal, AbortSignal.timeout(loadTimeoutMs)]),
  });
  if (!response.ok) throw new Error(response.statusText);
  return (await response.json()) as Section[];
}

interface ResultsProps {
  readonly found: readonly Section[];
  /** The index of the one that Enter opens. */
  readonly chosen: number;
  readonly onChoose: () => void;
}

function Results({ found, chosen, onChoose }: ResultsProps) {
  const list = useRef<HTMLUListElement>(null);
  useEffect(() => void list.current?.children[chosen]?.scrollIntoView({ block: 'nearest' }), [chosen]);
  if (found.length === 0) return <p role="status">No section contains all of these words.</p>;
  return (
    <ul ref={list} aria-label="Search results">
      {found.map((section, index) => (
        <li key={section.link} aria-current={index === chosen}>
          <a href={addressOf(section)} onClick={onChoose}>
            {section.page === section.heading ? section.page : `${section.page} › ${section.heading}`}
          </a>
          <p class="quiet-text">{section.text}</p>
        </li>
      ))}
    </ul>
  );
}

/** Whether the last click or move of the focus was within `place`. Safari gives a clicked link no focus, so `blur` can't tell. */
function useIsVisited(place: Element): boolean {
  const [isVisited, setIsVisited] = useState(true);
  useEffect(() => {
    const ending = new AbortController();
    const note = (event: Event): void => setIsVisited(event.composedPath().includes(place));
    for (const type of ['pointerdown', 'focusin']) document.addEventListener(type, note, { signal: ending.signal });
    return () => ending.abort();
  }, [place]);
  return isVisited;
}

function Search({ place }: { readonly place: Element }) {
  const isVisited = useIsVisited(place);
  const [{ search, chosen }, setState] = useState({ search: '', chosen: 0 });
  const setSearch = (text: string): void => setState({ search: text, chosen: 0 });
  const isOpen = search.trim() !== '';
  const { value, error } = useLoaded(`${isOpen}`, async (signal) => (isOpen ? loadSections(signal) : undefined));
  const all = isOpen && value ? findSections(value, search) : [];
  const found = all.slice(0, shownMax);
  const press = (event: KeyboardEvent): void => {
    const section = found[chosen];
    const move = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!section) return;
    if (move !== undefined) {
      event.preventDefault();
      setState({ search, chosen: (chosen + move + found.length) % found.length });
    } else if (event.key === 'Enter') {
      setSearch('');
      location.assign(addressOf(section));
    }
  };
  return (
    <>
      <input
        type="search"
        placeholder="Search the manual"
        aria-label="Search the manual"
        value={search}
        onInput={({ currentTarget }) => setSearch(currentTarget.value)}
        onKeyDown={press}
      />
      {isOpen && isVisited && (
        <div class="menu">
          {all.length > shownMax && (
            <Caveat kind="cut">
              These are the best {shownMax} of {all.length} sections.
            </Caveat>
          )}
          {value ? (
            <Results found={found} chosen={chosen} onChoose={() => setSearch('')} />
          ) : (
            <p role="status">{error ? 'The search index could not be loaded. Reload the page.' : 'Loading …'}</p>
          )}
        </div>
      )}
    </>
  );
}

const place = document.querySelector('search');
if (place) render(<Search place={place} />, place);
const current = document.querySelector<HTMLElement>('nav [aria-current]');
current?.closest('nav')?.scrollTo({ top: current.offsetTop - innerHeight / 3 });
