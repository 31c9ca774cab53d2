// Finds places that could take a bug for an outage: a `catch` that neither hands its error on nor calls `reportIfBug` (src/base/bugs.ts).
// It reads formatted text, not a syntax tree. A `catch` without a name for the error is left alone: that form is for parsers.

/** Code that only parses input, or runs in a command, whose caller reports what it throws. */
const exempt =
  /^src\/(?:cli|client|import|proof|export|wire|promql|relabel|limits|documents\/yaml|rules\/(?:template|unit))\/|^src\/server\/common\/options/;
const handsOn = /\b(?:throw|reportIfBug|toApiError)\b|\b(?:reject|fail\w*|end\w*)\(/;

/** The line with all that is indented below it. */
function blockAt(lines, index) {
  const depth = lines[index].search(/\S/);
  const length = lines.slice(index + 1).findIndex((line) => line !== '' && line.search(/\S/) <= depth);
  return lines.slice(index, index + 1 + length).join('\n');
}

export function* catchProblems(file, lines) {
  if (exempt.test(file)) return;
  for (const [index, line] of lines.entries()) {
    const isBlind = /\.catch\(\(\)(?::.*)? =>/.test(line);
    if (isBlind || (/\} catch \(|\.catch\((?:async )?\(\w/.test(line) && !handsOn.test(blockAt(lines, index)))) {
      yield `TIDY_CATCH: ${file}:${index + 1}: throw the error again, or pass it to reportIfBug`;
    }
  }
}
