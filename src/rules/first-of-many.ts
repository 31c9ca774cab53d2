/**
 * One sentence about rules or groups that have the same trouble, so that a thousand of them take one line of the Status page. Empty if
 * there are none. `ofOne` begins like "A rule fails", and `ofMany` like "rules fail".
 */
export function firstOfMany(descriptions: readonly string[], ofOne: string, ofMany: string): string[] {
  const [first] = descriptions;
  if (first === undefined) return [];
  const subject = descriptions.length === 1 ? `${ofOne}. It is` : `${descriptions.length} ${ofMany}. The first is`;
  return [`${subject} ${first}.`];
}
