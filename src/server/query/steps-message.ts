// Packs evaluated steps for the transfer between query workers. All series share two columns, because transferring one
// buffer for each series would cost more than copying.
import { Transferred } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import type { EvaluatedSteps } from '../../promql/index.ts';
import type { StepsMessage } from './protocol.ts';

export function packSteps({ series, ...rest }: EvaluatedSteps): StepsMessage {
  const count = series.reduce((sum, { values }) => sum + values.length, 0);
  const startOf = new Map<Float64Array, number>();
  let timestampsCount = 0;
  for (const each of series) {
    if (startOf.has(each.timestampsMs)) continue;
    startOf.set(each.timestampsMs, timestampsCount);
    timestampsCount += each.timestampsMs.length;
  }
  const timestampsMs = new Float64Array(timestampsCount);
  for (const [column, start] of startOf) timestampsMs.set(column, start);
  const timestampsStarts = Uint32Array.from(series, (each) => startOf.get(each.timestampsMs) ?? 0);
  const values = new Float64Array(count);
  const ends = new Uint32Array(series.length);
  let at = 0;
  for (const [index, each] of series.entries()) {
    values.set(each.values, at);
    at += each.values.length;
    ends[index] = at;
  }
  const labelPairsJson = JSON.stringify(series.map(({ labels }) => labels.pairs));
  const histograms = series.some((each) => each.histograms) ? series.map((each) => each.histograms) : undefined;
  return { labelPairsJson, ends, timestampsStarts, timestampsMs, values, histograms, ...rest };
}

/** The message with its buffers in the transfer list. */
export function transferSteps(message: StepsMessage): Transferred<StepsMessage> {
  return new Transferred(message, [message.ends.buffer, message.timestampsMs.buffer, message.values.buffer]);
}

/** The returned series are views into the message's columns. */
export function unpackSteps(message: StepsMessage): EvaluatedSteps {
  const { labelPairsJson, ends, timestampsStarts, timestampsMs, values, histograms, ...rest } = message;
  const series = (JSON.parse(labelPairsJson) as string[][]).map((pairs, index) => {
    const from = ends[index - 1] ?? 0;
    const to = ends[index] ?? 0;
    const start = timestampsStarts[index] ?? 0;
    return {
      labels: new Labels(pairs),
      timestampsMs: timestampsMs.subarray(start, start + to - from),
      values: values.subarray(from, to),
      histograms: histograms?.[index],
    };
  });
  return { series, ...rest };
}
