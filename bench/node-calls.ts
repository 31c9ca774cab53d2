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

/** The sum of a metric over all its labels and these servers. */
export async function metricOf(urls: readonly string[], name: string): Promise<number> {
  const pages = await Promise.all(urls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
  const lines = pages.flatMap((page) => page.split('\n')).filter((line) => line.split(/[ {]/)[0] === name);
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}
