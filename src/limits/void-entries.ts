// Finds entries of `retention` that can never apply. The shortest period applies to a series, so a longer entry does nothing if a shorter
// one selects all its series. Its author would learn that only when the samples are gone.
//
// The test needs no data and is never wrong: the shorter entry has only matchers that the longer one has too. A tenant counts as a matcher.
import { retentionText } from '../base/index.ts';
import { matchersOf, type PlainSelector } from '../model/index.ts';
import { formatDuration } from '../promql/numbers/index.ts';
import type { Limits, RetentionEntry } from './limits.ts';

interface ScopedEntry extends RetentionEntry {
  /** Undefined: it holds for all tenants. */
  readonly tenant?: string | undefined;
}

export interface VoidEntry {
  /** Undefined: it is at the top level. */
  readonly tenant: string | undefined;
  /** The entry's position in that list. */
  readonly index: number;
  /** The text names both entries, and stays the same while they do. */
  readonly what: string;
  readonly remedy: string;
}

const negations = { '=': '!=', '!=': '=', '=~': '!~', '!~': '=~' } as const;

const selectorText = (match: PlainSelector): string => `{${matchersOf(match).map(String).sort().join(', ')}}`;

function textOf({ match, tenant, keepMs }: ScopedEntry): string {
  const series = match.length > 0 ? selectorText(match) : 'all series';
  return `${series}${tenant === undefined ? '' : ` of the tenant ${tenant}`} for ${formatDuration(keepMs)}`;
}

/** The matchers that only `entry` has. */
const beyond = (entry: RetentionEntry, other: RetentionEntry): PlainSelector =>
  entry.match.filter((own) => !other.match.some((each) => each.every((part, index) => part === own[index])));

function remedyFor(longer: ScopedEntry, shorter: ScopedEntry): string {
  const [own] = beyond(longer, shorter);
  if (own) {
    const [name, operator, value] = own;
    const sparing = selectorText([...shorter.match, [name, negations[operator], value]]);
    return `The shortest period applies, so give the shorter entry the selector ${sparing}`;
  }
  return longer.tenant === shorter.tenant
    ? 'The shortest period applies, so remove one of them'
    : 'The shortest period applies, so move the shorter entry to the tenants that it is meant for';
}

/** `retentionMs`: the time of `--retention`, if it is known. */
export function voidEntriesOf(limits: Limits, retentionMs = Infinity): VoidEntry[] {
  const scopes = [[undefined, limits] as const, ...limits.tenants];
  return scopes.flatMap(([tenant, { retention }]) => {
    const own = retention.map((entry): ScopedEntry => ({ ...entry, tenant }));
    const rivals = tenant === undefined ? own : [...limits.retention, ...own];
    return own.flatMap((entry, index) => {
      const found = (why: string, remedy: string): VoidEntry => {
        return {
          tenant,
          index,
          what: `the retention entry that keeps ${textOf(entry)} never applies, because ${why}`,
          remedy,
        };
      };
      const shorter = rivals.find((rival) => rival.keepMs < entry.keepMs && beyond(rival, entry).length === 0);
      if (shorter) return found(`another keeps ${textOf(shorter)}`, remedyFor(entry, shorter));
      if (entry.keepMs <= retentionMs) return [];
      return found(`--retention keeps nothing for more than ${retentionText(retentionMs)}`, 'Raise that first');
    });
  });
}

/** Why these limits must be refused. Entries that `earlier` limits have too are no reason, or no other change could be made. */
export function voidEntryRefusal(
  limits: Limits,
  retentionMs?: number,
  earlier: readonly Limits[] = [],
): string | undefined {
  const known = new Set(earlier.flatMap((each) => voidEntriesOf(each, retentionMs)).map(({ what }) => what));
  const added = voidEntriesOf(limits, retentionMs).find(({ what }) => !known.has(what));
  return added && `${added.what}. ${added.remedy}`;
}
