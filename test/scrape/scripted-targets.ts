// A node and a real Prometheus scrape exporters that give both the same answers in the same order. What they store must agree scrape by
// scrape. Three things are left out:
// - scrape_duration_seconds;
// - scrape_series_added from a target's first failed scrape on, which depends on what a cache has kept;
// - when a series gets its marker, if an answer fails in its middle. Prometheus then forgets the markers for the lines before the
//   mistake, or writes them later. A node marks all series at once, and that is demanded here.
import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { hourMs } from '../../src/base/index.ts';
import type { MetricMetadata } from '../../src/wire/index.ts';
import { type StoredPoint, storedPoints } from './stored-scrapes.ts';
import { dataAt, type Ending, eventually, sameTargets, serve, startBoth } from './support.ts';

export interface ScriptedAnswer {
  readonly status: number;
  readonly contentType: string;
  readonly body: Buffer;
  readonly isDamaged?: boolean;
}

/** The series of the target with the index N have the job tN, or a name that begins with tN_. */
export interface TargetScript {
  readonly job: Readonly<Record<string, unknown>> & { readonly metric_relabel_configs?: readonly object[] };
  /** The last one is repeated. */
  readonly answers: readonly ScriptedAnswer[];
}

type Side = 'ours' | 'theirs';
const intervalMs = 1000;
const isReport = ({ labels }: StoredPoint): boolean => /^(?:up$|scrape_)/.test(labels.metricName);
const ownerOf = ({ labels }: StoredPoint): string => /^t\d+(?=_)/.exec(labels.metricName)?.[0] ?? labels.get('job');

/** A line for each point. Undefined if the machine was so busy that a scrape has timed out. */
function linesOf(
  points: readonly StoredPoint[],
  { answers }: TargetScript,
  askedMs: readonly number[],
  side: Side,
): string[] | undefined {
  const named = (name: string): StoredPoint[] =>
    points.filter(({ labels }) => labels.metricName === name).sort((a, b) => a.timeMs - b.timeMs);
  const ups = named('up');
  const isSlow = named('scrape_duration_seconds').some(({ text }) => Number.parseFloat(text) > 0.85);
  const isInStep = answers.every((_, index) => Math.abs((askedMs[index] ?? 0) - (ups[index]?.timeMs ?? 0) - 400) < 450);
  if (isSlow || !isInStep) return undefined;
  const byTime = Map.groupBy(points, ({ timeMs }) => timeMs);
  const lines = points
    .filter(({ timeMs }) => timeMs < (ups[0]?.timeMs ?? 0))
    .map(({ labels, timeMs, text }) => `at ${timeMs}: ${labels} ${text}`);
  const hasOwnTimes = lines.some((line) => !line.includes(' exemplar '));
  let living = new Set<string>();
  let hasFailed = false;
  let wasBroken = false;
  for (const [index, up] of ups.slice(0, answers.length).entries()) {
    const isBroken = up.text.startsWith('0') && answers[index]?.status === 200;
    hasFailed ||= up.text.startsWith('0') || answers[index]?.body.length === 0;
    const all = byTime.get(up.timeMs) ?? [];
    const ignored = hasFailed ? /^scrape_(?:duration_seconds|series_added)$/ : /^scrape_duration_seconds$/;
    const samples = all.filter(({ labels, text }) => text !== 'stale' && !ignored.test(labels.metricName));
    let marked = all.filter(({ text }) => text === 'stale').map(({ labels }) => String(labels));
    if (isBroken && side === 'theirs') marked = [...living];
    else if (isBroken || wasBroken)
      marked = marked.filter((series) => living.has(series) || (side === 'ours' && !hasOwnTimes));
    lines.push(
      ...samples.map(({ labels, text }) => `scrape ${index}: ${labels} ${text}`),
      ...marked.map((series) => `scrape ${index}: ${series} stale`),
    );
    living = new Set(samples.filter((point) => !isReport(point)).map(({ labels }) => String(labels)));
    wasBroken = isBroken;
  }
  return lines;
}

/** Whether the answer that is repeated has been accepted once. */
const endsUp = (points: readonly StoredPoint[], { answers }: TargetScript): boolean =>
  points
    .filter(({ labels }) => labels.metricName === 'up')
    .sort((a, b) => a.timeMs - b.timeMs)
    .some(({ text }, index) => index >= answers.length - 1 && text.startsWith('1'));

/** Not of targets whose last answer is refused: Prometheus takes metadata from such an answer too, and a node keeps what it had. */
async function compareMetadata(
  { ours, theirs }: Record<Side, string>,
  scripts: readonly TargetScript[],
  pointsByJob: ReadonlyMap<string, readonly StoredPoint[]>,
): Promise<number> {
  const listOf = (url: string) => dataAt<(MetricMetadata & { target: { job: string } })[]>(url, 'targets/metadata');
  const isUp = scripts.map((script, index) => endsUp(pointsByJob.get(`t${index}`) ?? [], script));
  const own = (await listOf(ours)).filter(({ target }) => isUp[Number(target.job.slice(1))]);
  const expected = await listOf(theirs);
  const stored = await dataAt<Record<string, Omit<MetricMetadata, 'metric'>[]>>(ours, 'metadata');
  // Prometheus also remembers those of earlier answers.
  const byName = new Map(expected.map((each) => [JSON.stringify([each.target, each.metric]), each]));
  for (const each of own) {
    const { job, answers } = scripts[Number(each.target.job.slice(1))] ?? assert.fail();
    const named = byName.get(JSON.stringify([each.target, each.metric]));
    // Prometheus renames and drops metadata together with its series, and a node does not.
    if (named || !job.metric_relabel_configs?.length) assert.deepEqual(each, named);
    // A damaged answer may have given another type. Storage then keeps that for two hours, as if two senders disagreed.
    const mayDiffer = answers.some(({ isDamaged }) => isDamaged);
    assert.ok(
      stored[each.metric]?.some(({ type }) => mayDiffer || type === each.type),
      `no metadata of ${each.metric} is stored`,
    );
  }
  return own.length;
}

/** Leaves out the scripts in `compared`, and adds those that it could compare. Resolves to counts of what they had. */
export async function compareScrapes(t: Ending, scripts: readonly TargetScript[], compared?: Set<TargetScript>) {
  const waiting = [...scripts.entries()].filter(([, script]) => !compared?.has(script));
  const asked = scripts.map(() => ({ ours: [] as number[], theirs: [] as number[], headers: new Set<string>() }));
  const address = await serve(t, ({ url = '', headers }, response) => {
    const script = scripts[Number(url.slice(1))];
    const log = asked[Number(url.slice(1))];
    assert.ok(script && log);
    const count = log[headers['user-agent']?.startsWith('Timbala') ? 'ours' : 'theirs'].push(Date.now());
    const { status, contentType, body } = script.answers[Math.min(count, script.answers.length) - 1] as ScriptedAnswer;
    const isPacked = headers['accept-encoding'] === 'gzip';
    // The timeout is the whole interval, of which a node tells what is left.
    const timeoutSeconds = Math.ceil(Number(headers['x-prometheus-scrape-timeout-seconds']));
    log.headers.add([headers.accept, isPacked, timeoutSeconds].join(' '));
    response.writeHead(status, { 'content-type': contentType, ...(isPacked && { 'content-encoding': 'gzip' }) });
    response.end(isPacked ? gzipSync(body) : body);
  });
  const both = await startBoth(t, {
    global: { scrape_interval: `${intervalMs}ms` },
    storage: { tsdb: { out_of_order_time_window: '1h' } },
    scrape_configs: waiting.map(([index, { job }]) => ({
      job_name: `t${index}`,
      metrics_path: `/${index}`,
      static_configs: [{ targets: [address], labels: { zone: 'z' } }],
      ...job,
    })),
  });
  const scrapesCount = (index: number): number =>
    Math.min(asked[index]?.ours.length ?? 0, asked[index]?.theirs.length ?? 0);
  await eventually(() => assert.ok(waiting.every(([index, { answers }]) => scrapesCount(index) > answers.length + 2)));
  await sameTargets(both, Boolean);
  const read = async (side: Side) =>
    Map.groupBy(await storedPoints(both[side], Date.now() - hourMs, Date.now()), ownerOf);
  const points = { ours: await read('ours'), theirs: await read('theirs') };
  const counts = { answers: 0, failed: 0, samples: 0, markers: 0, histograms: 0, exemplars: 0 };
  const differences: string[] = [];
  for (const [index, script] of waiting) {
    assert.equal(asked[index]?.headers.size, 1, [...(asked[index]?.headers ?? [])].join('\n'));
    const [ours, theirs] = (['ours', 'theirs'] as const).map((side) =>
      linesOf(points[side].get(`t${index}`) ?? [], script, asked[index]?.[side] ?? [], side),
    );
    if (!ours || !theirs) continue;
    compared?.add(script);
    const only = (a: string[], b: string[]): string[] => [...new Set(a).difference(new Set(b))].slice(0, 3);
    const odd = [
      ...only(ours, theirs).map((line) => `ours   ${line}`),
      ...only(theirs, ours).map((line) => `theirs ${line}`),
    ];
    const answer = script.answers[Number(/scrape (\d+)/.exec(odd.join())?.[1] ?? 0)];
    if (odd.length > 0)
      differences.push(
        [
          JSON.stringify(script.job),
          ...odd,
          answer?.contentType,
          JSON.stringify(String(answer?.body).slice(0, 5000)),
        ].join('\n'),
      );
    counts.answers += script.answers.length;
    const signs = {
      failed: /: up\{.* 0 /,
      samples: /\)$/,
      markers: /stale$/,
      histograms: /"schema"/,
      exemplars: / exemplar /,
    };
    for (const [name, sign] of Object.entries(signs))
      counts[name as keyof typeof signs] += ours.filter((line) => sign.test(line)).length;
  }
  assert.equal(
    differences.length,
    0,
    `${differences.length} targets differ:\n${differences.slice(0, 10).join('\n\n')}`,
  );
  return { ...counts, metadata: await compareMetadata(both, scripts, points.ours) };
}
