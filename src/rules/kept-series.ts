// A recording rule has nearly the same series at every slot. So it keeps those of its last result by their text, with all that follows from
// their labels: the labels that it records, their hash, and their bytes in a write. No value is kept, and equal texts mean equal labels. So
// nothing has to tell it of new series, deletes or flushes. RuleRoom decides which rules may keep their series.
import { Labels, metricNameLabel, temporalityLabel } from '../model/index.ts';
import type { RecordingRule } from './definitions.ts';

/** Labels as a rule records them, which may come again as the same object. */
export class KeptLabels extends Labels {
  /** The number of the last result that had them. */
  seenIn = 0;
  /** The labels' fields in a write, with a character for each byte. A string takes less memory than an array. */
  fields: string | undefined = undefined;
}

/** What a rule records for a series of its result. That is never a delta, even if it is the rate of some. */
export function recordedLabels(rule: RecordingRule, found: Labels): Labels {
  if (found instanceof KeptLabels) return found;
  let labels = found.with(metricNameLabel, rule.name).with(temporalityLabel, '');
  for (const [name, value] of rule.labels) labels = labels.with(name, value);
  return labels;
}

export class KeptSeries {
  readonly rule: RecordingRule;
  readonly #byText = new Map<string, KeptLabels>();
  #resultsCount = 0;

  constructor(rule: RecordingRule) {
    this.rule = rule;
  }

  /** `texts`: the pairs of each series of a result, as JSON. Returns their `recordedLabels`, and forgets all other series. */
  labelsOf(texts: readonly string[]): Labels[] {
    const number = ++this.#resultsCount;
    const all: Labels[] = [];
    let seenCount = 0;
    for (const text of texts) {
      const labels = this.#byText.get(text) ?? this.#add(text);
      if (labels.seenIn !== number) seenCount++;
      labels.seenIn = number;
      all.push(labels);
    }
    if (this.#byText.size > seenCount)
      for (const [text, { seenIn }] of this.#byText) if (seenIn !== number) this.#byText.delete(text);
    return all;
  }

  #add(text: string): KeptLabels {
    const found = JSON.parse(text) as string[];
    const labels = new KeptLabels(recordedLabels(this.rule, new Labels(found)).pairs);
    // The key is a copy, because `text` is a slice that would keep the text of the whole result.
    this.#byText.set(JSON.stringify(found), labels);
    return labels;
  }
}
