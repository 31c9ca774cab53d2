// Takes out of a response what the receiver only quotes: series, labels and paths. Those may have any word, such as the job `log-parser`
// or the metric `out_of_order_total`, and must not classify the response. A text may be cut off anywhere, so no quote needs its end.
// For people, it takes the receiver's sentence out of JSON.

const pattern = ({ raw }: TemplateStringsArray, ...parts: readonly RegExp[]): RegExp =>
  new RegExp(String.raw({ raw }, ...parts.map(({ source }) => `(?:${source})`)), 'gis');

const insideQuotes = /(?:[^"\\]|\\.)*/;
const quoted = pattern`"${insideQuotes}"?`;
const insideBraces = pattern`(?:${quoted}|[^"}])*\}?`;
/** This pattern tells a label set from an object of JSON, whose first name is followed by a colon. */
const firstLabel = pattern`\s*(?:[\w.]+|"${insideQuotes}")\s*(?:[=,}]|$)`;
const series = pattern`(?<![\w:.])[\w:.]*\{(?=${firstLabel})${insideBraces}`;
const seriesWithoutLabels = /(?<=(?:from|for) series )[\w:.]+(?![\w:.{])/;
const labelsInJson = pattern`"(?:labels?|series|metric|tags|name|value)"\s*:\s*(?:\{${insideBraces}|\[(?:${quoted}|[^"\]])*|${quoted})`;
/** Gateways wrap the message in JSON or logfmt, and those quotes are around the receiver's own words. */
const wrapped = pattern`(?:^|"\w+"\s*:\s*\[?\s*|\b(?:msg|err|error)=)"(?<message>${insideQuotes})"?`;
/** Mimir may cut a value off, and then goes on with `' (err-mimir-…)`. */
const valueInSingleQuotes = /"(?:[^"\\']|\\.|'(?! \())*"?/;
const singleQuoted = pattern`(?<!\w)'(?:${valueInSingleQuotes}|[^']|'(?=\w))*'?`;
const path = /(?<![\w/])\/[^\s"']*/;

const quotation = pattern`${series}|${seriesWithoutLabels}|${labelsInJson}|${wrapped}|${quoted}|${singleQuoted}|${path}`;

const unescaped = (text: string): string => text.replaceAll(/\\(.)/gs, (_, next) => (next === 'n' ? ' ' : next));

export const ownWordsOf = (text: string): string =>
  text.replaceAll(quotation, (_, message?: string) => (message ? ` ${ownWordsOf(unescaped(message))} ` : ' '));

/** The message in an object of JSON, as Prometheus's API, Vault and the gateways of clouds write it. */
const messageInJson = pattern`"(?:message|msg|errors?|error_description|detail)"\s*:\s*\[?\s*"(${insideQuotes})`;

const decoded = (text: string): string =>
  text.replaceAll(/\\(?:u([\da-f]{4})|([bfnrt])|(.))/gis, (_, code?: string, blank?: string, other = '') =>
    code ? String.fromCharCode(Number.parseInt(code, 16)) : blank ? ' ' : other,
  );

/** For people: what the receiver says, without the JSON around it, and in one line that can't move a terminal's cursor. */
export function sentenceOf(text: string): string {
  const messages = text.startsWith('{')
    ? Array.from(text.matchAll(messageInJson), ([, message = '']) => decoded(message))
    : [];
  return (messages.filter(Boolean).join(': ') || text).replaceAll(/[\s\p{Cc}]+/gu, ' ');
}
