// The text of a group of rules, as it is stored and as the clients of Mimir's API need it.
//
// A stored text has only the keys that every member knows, because a member refuses others. A comment keeps what else a
// client has to read back, or it would find a change at each sync. The functions here rely on the layout in which groups are printed:
// plain blocks, indented by two spaces. They parse nothing, so the main thread can use them for texts of any size.

/** go-yaml, with which the clients read, takes these for line breaks or refuses them. They fit only between double quotes, escaped. */
export const unreadableCharacters = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** For YAML that has those characters only between double quotes. */
export const escapeUnreadable = (yaml: string): string =>
  yaml.replaceAll(unreadableCharacters, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** The comment after a `query_offset` that came as Mimir's `evaluation_delay`. `isAlso`: it came under both names. */
export const delayComment = (isAlso: boolean): string => ` ${isAlso ? 'also ' : ''}sent as evaluation_delay`;

/** With the keys that its sender has used. */
export const groupAsSent = (text: string): string =>
  text.replace(
    /^query_offset: (\w+) # (also )?sent as evaluation_delay$/m,
    (_line, time: string, also?: string) => `${also ? `query_offset: ${time}\n` : ''}evaluation_delay: ${time}`,
  );

/**
 * The same rules, each with the labels of the group, which then has none. Grafana refuses a whole answer for a key that it does not know,
 * and finds the state of a rule by all its labels. An alias keeps the text from growing with labels times rules.
 */
export function withLabelsInRules(text: string): string {
  const labelsAt = text.indexOf('\nlabels:\n') + 1;
  if (labelsAt === 0) return text;
  const rulesAt = text.indexOf('\nrules:', labelsAt) + 1;
  const labels = text.slice(labelsAt + 'labels:\n'.length, rulesAt).replaceAll(/^(?=.)/gm, '      ');
  const [start = '', ...rules] = text.slice(rulesAt).split(/^(?= {2}- )/m);
  const merged = rules.map((rule, index) => {
    const shared = `    labels:\n      <<: ${index === 0 ? `&group\n${labels}` : '*group\n'}`;
    return /^ {4}labels:\n/m.test(rule) ? rule.replace(/^ {4}labels:\n/m, () => shared) : rule + shared;
  });
  return text.slice(0, labelsAt) + start + merged.join('');
}
