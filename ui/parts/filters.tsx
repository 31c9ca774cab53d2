// A search and a choice of one state, above a list. Both are kept in the address, so that a link shows the same list.
import { useEffect, useRef, useState } from 'preact/hooks';
import { useAddress, useAddressChange } from '../base/address.ts';
import { counted } from '../base/numbers.ts';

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
  const parameters = useAddress();
  const change = useAddressChange();
  const setter = (name: string) => (value: string) => change({ [name]: value }, { replace: true });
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

/** A text that is kept elsewhere, such as in the address. */
export type KeptText = readonly [text: string, keep: (text: string) => void];

/** Shows each key at once, and keeps the text after a pause. */
export function useTypedText([text, keep]: KeptText): KeptText {
  const [typed, setTyped] = useState<string>();
  const latestKeep = useRef(keep);
  latestKeep.current = keep;
  useEffect(() => {
    if (typed === undefined) return undefined;
    const timer = setTimeout(() => {
      latestKeep.current(typed);
      setTyped((newest) => (newest === typed ? undefined : newest));
    }, typingPauseMs);
    return () => clearTimeout(timer);
  }, [typed]);
  return [typed ?? text, setTyped];
}

export function SearchField({ label, placeholder, filters }: SearchFieldProps) {
  const [search, setTyped] = useTypedText([filters.search, (text) => filters.setSearch(text)]);
  return (
    <input
      type="search"
      placeholder={placeholder}
      aria-label={label}
      value={search}
      onInput={({ currentTarget }) => setTyped(currentTarget.value)}
    />
  );
}

interface FilterBarProps<State extends string> extends SearchFieldProps {
  readonly filters: Filters<State>;
  countOf(state: State): number;
  /** What is counted, in the singular, if the page has more than one kind of thing in these states. */
  readonly nounOf?: (state: State) => string;
}

export function FilterBar<State extends string>({
  label,
  placeholder,
  filters,
  countOf,
  nounOf,
}: FilterBarProps<State>) {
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
          {nounOf ? counted(countOf(state), `${state} ${nounOf(state)}`) : counted(countOf(state), state, state)}
        </button>
      ))}
    </div>
  );
}
