// Names and labels of a series in Prometheus's text formats: `up{job="a"}`, or `{"http.status",job="a"}` if the metric
// name has other characters than the classic ones.

const classicMetricName = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;
const classicLabelName = /^[a-zA-Z_][a-zA-Z0-9_]*$/;

/** Whether every client of the text formats can read this name of a metric without quotes. */
export const isClassicMetricName = (name: string): boolean => classicMetricName.test(name);

const escaped = /["\\\n]/;

export const quoteText = (text: string): string =>
  `"${escaped.test(text) ? text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n') : text}"`;

/** What stands before the value of a label. */
export const labelNameText = (name: string): string => `${classicLabelName.test(name) ? name : quoteText(name)}=`;

/** `labels`: name, value, … without the name of the metric. */
export function seriesText(name: string, labels: readonly string[]): string {
  const isClassic = isClassicMetricName(name);
  const inside = isClassic ? [] : [quoteText(name)];
  for (let i = 0; i < labels.length; i += 2)
    inside.push(labelNameText(labels[i] as string) + quoteText(labels[i + 1] as string));
  return (isClassic ? name : '') + (inside.length > 0 ? `{${inside.join()}}` : '');
}
