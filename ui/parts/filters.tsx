// A search and a choice of one state, above a list. Both are kept in the address, so that a link shows the same list.
import { useEffect, useState } from 'preact/hooks';
import { useLocation, useSearch } from 'wouter-preact';

/** A search may cost a request, and browsers limit how often a page may change its address. */
const typingPauseMs = 200;

export interface Filters<State extends string> {
  readonly search: string;
  readonly state: State | undefined;
  readonly states: readonly State[];
  setSearch(text: string): void;
  setState(state: State | ''): void;
}

/** `stateName`: the parameter that has the state. */
export function useFilters<State extends string>(stateName: string, states: readonly State[]): Filters<State> {
  const [path, navigate] = useLocation();
  // Only to hear of changes: its text is decoded already, and would be decoded twice.
  useSearch();
  const parameters = new URLSearchParams(location.search);
  const setter = (name: string) => (value: string) => {
    const next = new URLSearchParams(location.search);
    if (value === '') next.delete(name);
    else next.set(name, value);
    navigate(next.size > 0 ? `${path}?${next}` : path, { replace: true });
  };
  return {
    search: parameters.get('search') ?? '',
    state: states.find((each) => each === parameters.get(stateName)),
    states,
    setSearch: setter('search'),
    setState: setter(stateName),
  };
}

interface SearchFieldProps {
  readonly label: string;
  readonly placeholder: string;
  readonly filters: Pick<Filters<string>, 'search' | 'setSearch'>;
}

export function SearchField({ label, placeholder, filters }: SearchFieldProps) {
  const [typed, setTyped] = useState<string>();
  useEffect(() => {
    if (typed === undefined) return undefined;
    const timer = setTimeout(() => {
      filters.setSearch(typed);
      setTyped((newest) => (newest === typed ? undefined : newest));
    }, typingPauseMs);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <input
      type="search"
      placeholder={placeholder}
      aria-label={label}
      value={typed ?? filters.search}
      onInput={({ currentTarget }) => setTyped(currentTarget.value)}
    />
  );
}

interface FilterBarProps<State extends string> extends SearchFieldProps {
  readonly filters: Filters<State>;
  countOf(state: State): number;
}

export function FilterBar<State extends string>({ label, placeholder, filters, countOf }: FilterBarProps<State>) {
  return (
    <div class="filters" role="search">
      <SearchField label={label} placeholder={placeholder} filters={filters} />
      {filters.states.map((state) => (
        <button
          key={state}
          type="button"
          aria-pressed={filters.state === state}
          onClick={() => filters.setState(filters.state === state ? '' : state)}
        >
          {countOf(state).toLocaleString('en')} {state}
        </button>
      ))}
    </div>
  );
}
