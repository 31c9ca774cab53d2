// Remembers the results of a function of texts that come again and again, such as the names of metrics and labels.
const charactersMax = 256 * 1024;

export function remembering<Result>(compute: (text: string) => Result): (text: string) => Result {
  const known = new Map<string, Result>();
  let characters = 0;
  return (text) => {
    const found = known.get(text);
    if (found !== undefined || known.has(text)) return found as Result;
    if ((characters += text.length + 32) > charactersMax) {
      known.clear();
      characters = 0;
    }
    // A copy, because a substring would keep its whole line in memory.
    const copy = structuredClone(text);
    const result = compute(copy);
    known.set(copy, result);
    return result;
  };
}
