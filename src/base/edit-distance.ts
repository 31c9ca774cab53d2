// How alike two names are, to find the one that was mistyped.
import editDistance from 'leven';

export { editDistance };

/**
 * The name that `typed` most likely stands for: one with a slip of the finger, or the only one that begins with it. Undefined if no name
 * is near, because a wrong guess misleads more than none.
 */
export function nearName(typed: string, names: readonly string[]): string | undefined {
  const text = typed.toLowerCase();
  const distanceTo = (name: string): number => editDistance(text, name);
  // In a short word, two edits are a slip only if they swap letters.
  const isSlipOf = (name: string): boolean =>
    distanceTo(name) <= (text.length > 5 || lettersOf(text) === lettersOf(name) ? 2 : 1);
  const [nearest] = names.filter(isSlipOf).sort((a, b) => distanceTo(a) - distanceTo(b));
  const longer = names.filter((name) => text.length > 2 && name.startsWith(text));
  return nearest ?? (longer.length === 1 ? longer[0] : undefined);
}

const lettersOf = (text: string): string => text.split('').sort().join('');
