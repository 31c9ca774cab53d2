// The selectors of a cluster's delete, encoded as matchers in JSON (docs/formats/manifest.md). The node that accepts the delete encodes
// them, and the protocols pass the bytes on unchanged.
import { TimbalaError } from '../base/index.ts';
import { type Labels, Matcher, type MatchOperator, tenantLabel } from '../model/index.ts';

/** Each inner list is one selector: a series must match all its matchers. */
export function encodeSelectors(selectors: readonly (readonly Matcher[])[]): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(JSON.stringify(selectorsToPlain(selectors)));
}

/** Throws SELECTORS_INVALID. */
export function decodeSelectors(bytes: Uint8Array): Matcher[][] {
  try {
    return selectorsFromPlain(JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes)));
  } catch (cause) {
    throw new TimbalaError('SELECTORS_INVALID', 'the selectors of a delete can not be decoded', { cause });
  }
}

/** A plain value for JSON.stringify. */
export function selectorsToPlain(selectors: readonly (readonly Matcher[])[]): unknown {
  return selectors.map((matchers) => matchers.map(({ name, operator, value }) => [name, operator, value]));
}

const operators: readonly string[] = ['=', '!=', '=~', '!~'] satisfies MatchOperator[];

/** Reads what JSON.parse returned. Throws TypeError. */
export function selectorsFromPlain(plain: unknown): Matcher[][] {
  return asList(plain).map((matchers) =>
    asList(matchers).map((matcher) => {
      const [name, operator, value] = asList(matcher);
      if (typeof name !== 'string' || typeof value !== 'string' || !operators.includes(String(operator))) {
        throw new TypeError('a matcher is [name, operator, value]');
      }
      return new Matcher(name, operator as MatchOperator, value);
    }),
  );
}

function asList(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new TypeError('a list is expected');
  return value;
}

export function isSelected(selectors: readonly (readonly Matcher[])[], labels: Labels): boolean {
  return selectors.some((matchers) => matchers.every((matcher) => matcher.matchesLabels(labels)));
}

/** Finds the values whose selectors match a series. It skips the selectors of other tenants, of which there may be thousands. */
export class SelectorTable<Value> {
  /** By the value of the tenant's label. Undefined: selectors for several tenants. */
  readonly #rows = new Map<string | undefined, { matchers: readonly Matcher[]; value: Value }[]>();

  get isEmpty(): boolean {
    return this.#rows.size === 0;
  }

  add(matchers: readonly Matcher[], value: Value): void {
    const tenant = matchers.find(({ name, operator }) => name === tenantLabel && operator === '=')?.value;
    const rows = this.#rows.get(tenant) ?? [];
    rows.push({ matchers, value });
    this.#rows.set(tenant, rows);
  }

  /** A value is listed once for each of its selectors that matches. */
  find(stored: Labels): Value[] {
    const found: Value[] = [];
    for (const tenant of [undefined, stored.get(tenantLabel) ?? '']) {
      for (const { matchers, value } of this.#rows.get(tenant) ?? []) {
        if (matchers.every((matcher) => matcher.matchesLabels(stored))) found.push(value);
      }
    }
    return found;
  }
}
