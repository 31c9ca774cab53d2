// What benchmarks tell a server, and read from its metrics.
import { openClient } from './load/client.ts';

/** Waits however long it takes, which `fetch` does not: a large node flushes for many minutes. */
export async function post(url: string, path: string): Promise<void> {
  const client = openClient(url);
  const { statusCode, body } = await client.request({ path, method: 'POST' });
  const text = await body.text();
  await client.close();
  if (statusCode >= 300) throw new Error(`${url}${path} answered ${statusCode}: ${text}`);
}

/** Reads a server's metrics once. The result sums the series of a metric that have `text` among their labels. */
export async function metricsAt(url: string): Promise<(name: string, text?: string) => number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
  return (name, text = '') =>
    lines
      .filter((line) => line.split(/[ {]/)[0] === name && line.includes(text))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** The sum of a metric over all its labels and these servers. */
export async function metricOf(urls: readonly string[], name: string): Promise<number> {
  return (await Promise.all(urls.map(metricsAt))).reduce((sum, page) => sum + page(name), 0);
}
