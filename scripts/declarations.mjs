// Finds declarations that pack unrelated names, such as `const [a, b] = [x, y]`, which a reader has to pair by counting. It reads formatted
// text, not a syntax tree. A swap is no declaration, and the parts of a result or of an iterable are a real tuple, so these stay.

const packedStart = /^ *(?:export )?(?:const|let) \[[^;]*?\] = \[(?!\s*\.\.\.)/gm;

/** The index after the bracket that closes the one before `start`. */
function listEnd(text, start) {
  let at = start;
  for (let depth = 1; depth > 0 && at < text.length; at++) depth += Number(text[at] === '[') - Number(text[at] === ']');
  return at;
}

export function* declarationProblems(file, text) {
  for (const match of text.matchAll(packedStart)) {
    const end = listEnd(text, match.index + match[0].length);
    if (text[end] === ';' || text.startsWith(' as ', end))
      yield `TIDY_PACKED: ${file}:${text.slice(0, match.index).split('\n').length}: give each name its own declaration`;
  }
}
