// Entry of the manual's pages (scripts/build-manual.mjs). They can be read without it: it adds the search and the chosen theme.
import { render } from 'preact';
import { useState } from 'preact/hooks';
import { useLoaded } from '../base/loaded.ts';
import { nodeUrl } from '../base/node-api.ts';
// oxlint-disable-next-line import/no-unassigned-import -- loading it applies the theme
import '../base/settings.ts';
import { findSections, type Section } from './sections.ts';

const shownMax = 30;

function Results({ search, onChoose }: { readonly search: string; readonly onChoose: () => void }) {
  const { value, error } = useLoaded('sections', async (signal) => {
    const response = await fetch(`${nodeUrl.href}docs/search.json`, { signal });
    if (!response.ok) throw new Error(response.statusText);
    return (await response.json()) as Section[];
  });
  if (!value)
    return <p role="status">{error ? 'The search index could not be loaded. Reload the page.' : 'Loading …'}</p>;
  const found = findSections(value, search).slice(0, shownMax);
  if (found.length === 0) return <p role="status">No section contains all of these words.</p>;
  return (
    <ul aria-label="Search results">
      {found.map(({ link, page, heading, text }) => (
        <li key={link}>
          <a href={`${nodeUrl.href}docs/${link}`} onClick={onChoose}>
            {page === heading ? page : `${page} › ${heading}`}
          </a>
          <p class="quiet-text">{text}</p>
        </li>
      ))}
    </ul>
  );
}

function Search() {
  const [search, setSearch] = useState('');
  return (
    <>
      <input
        type="search"
        placeholder="Search the manual"
        aria-label="Search the manual"
        value={search}
        onInput={({ currentTarget }) => setSearch(currentTarget.value)}
      />
      {search.trim() !== '' && (
        <div class="menu">
          <Results search={search} onChoose={() => setSearch('')} />
        </div>
      )}
    </>
  );
}

const place = document.querySelector('search');
if (place) render(<Search />, place);
const current = document.querySelector<HTMLElement>('nav [aria-current]');
current?.closest('nav')?.scrollTo({ top: current.offsetTop - innerHeight / 3 });
