// What the other clients of a stack get from a node and from Prometheus: an autoscaler, a panel with a subquery, and a server that
// federates. Only the replica label may differ, which members do not have.
import { errorMessage } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { differences } from './comparison.ts';
import type { Finding } from './findings.ts';
import type { Server } from './servers.ts';

const stepsCount = 'count_over_time(vector(1)[4m:])';

export const clientRules = [
  { record: 'client:seconds_over_time', expr: 'vector(time())' },
  { record: 'client:steps', expr: stepsCount },
  { record: 'client:up', expr: 'sum by (job) (up{job!="timbala"})' },
];

/** The values of the result, by the query and their labels. */
export async function resultOf({ url }: Server, query: string): Promise<[string, string][]> {
  const { data, error } = await new PrometheusApi(url).query({ query, timeMs: Date.now() });
  if (data?.resultType !== 'vector') throw new Error(error);
  return data.result.map(({ metric, value }) => [`${query}: ${Labels.of(metric)}`, value[1]]);
}

async function federatedBy({ url }: Server): Promise<[string, string][]> {
  const match = encodeURIComponent('{__name__=~"client:(steps|up)|up", job!="timbala"}');
  const text = await (await fetch(`${url}/federate?match[]=${match}`)).text();
  return Array.from(text.matchAll(/^([\w:]+)\{(.*)\} (\S+)/gm), ([, name, labels = '', value = '']) => {
    const shared = labels.split(',').filter((label) => label !== 'prometheus_replica="first"');
    return [`/federate: ${name}{${shared.sort().join()}}`, value];
  });
}

export async function compareClients(prometheus: Server, nodes: readonly Server[], ruleMs: number): Promise<Finding[]> {
  // Two intervals hold two results in Prometheus. A node needs its offset of 5 s more, and both a moment to evaluate.
  const queries = [`round(irate(client:seconds_over_time[${2 * ruleMs + 6000}ms]), 0.01)`, stepsCount, 'client:steps'];
  const look = (server: Server) =>
    Promise.all([federatedBy(server), ...queries.map((query) => resultOf(server, query))]);
  const [theirs, ...seen] = await Promise.all([
    look(prometheus),
    ...nodes.map((node) => look(node).catch(errorMessage)),
  ]);
  const hasEmpty = theirs.some((answer) => answer.length === 0);
  return nodes.flatMap(({ name: server }, index) => {
    const own = hasEmpty ? 'Prometheus has an empty answer' : (seen[index] ?? '');
    if (typeof own === 'string') return { server, kind: 'requests that fail', subject: 'of clients', detail: own };
    return differences('answers', new Map(own.flat()), new Map(theirs.flat())).map((each) => ({ server, ...each }));
  });
}
