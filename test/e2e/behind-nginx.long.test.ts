// Commands and Prometheus's remote read behind a real nginx: with the lines of the manual, and with nothing but `proxy_pass`, which asks
// in HTTP/1.0 and takes bodies of up to 1 MB.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { hourMs, kib, mib, present, SeededRandom } from '../../src/base/index.ts';
import { encodeReadRequest, wrapSnappy } from '../../src/wire/index.ts';
import { postWrite, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { Shell } from '../support/documented-commands.ts';
import { documentedLocation, startNginx, withoutNginx } from '../support/nginx.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';

const prometheus = findPrometheus(2);

const locations = {
  'the lines of the manual': documentedLocation,
  // The version is the default before 1.29.7.
  'only proxy_pass': 'location /timbala/ { proxy_pass http://127.0.0.1:9080/; proxy_http_version 1.0; }',
};

/** Their random values take 11 MB as chunks, which is more than a node holds back to give a response its length. */
const seriesCount = 150;
const samplesCount = 10_000;
const endMs = Date.now() - hourMs;

describe('behind nginx', { skip: withoutNginx }, () => {
  const directory = temporaryDirectory('nginx');
  const shell = new Shell();
  const servers: ServerProcess[] = [];
  const startNode = async (name: string): Promise<ServerProcess> => {
    servers.push(await startTimbala({ directory: join(directory, name), extraArguments: ['--memory=1GiB'] }));
    return present(servers.at(-1), 'a node');
  };
  let source: ServerProcess;
  /** The next response that reaches this size ends there, as it does when the node is killed. */
  let cutAfterBytes = Infinity;
  const relay = createServer((client) => {
    const far = connect(Number(new URL(source.url).port), '127.0.0.1');
    let leftBytes = cutAfterBytes;
    far.on('data', (bytes: Buffer) => {
      client.write(bytes.subarray(0, leftBytes));
      if ((leftBytes -= bytes.length) > 0) return;
      cutAfterBytes = Infinity;
      far.destroy();
    });
    far.on('close', () => client.end()).on('error', () => client.destroy());
    client.on('error', () => far.destroy()).pipe(far);
  });

  async function nginxUrl(location: string, upstreamPort: number): Promise<string> {
    const nginx = await startNginx(directory, location, upstreamPort);
    servers.push(nginx);
    return nginx.url;
  }

  before(async () => {
    chmodSync(directory, 0o755);
    source = await startNode('source');
    const random = new SeededRandom(1);
    const timestampsMs = Array.from({ length: samplesCount }, (_, i) => endMs - (samplesCount - i) * 100);
    for (let host = 0; host < seriesCount; host++) {
      const series = {
        labels: ['__name__', 'load', 'host', `${host}`],
        timestampsMs,
        values: Float64Array.from(timestampsMs, () => random.float()),
      };
      assert.equal((await postWrite(source.url, writeBody([series]))).status, 204);
    }
    await once(relay.listen(0, '127.0.0.1'), 'listening');
  });

  after(async () => {
    relay.close();
    await Promise.all([shell.close(), ...servers.map((server) => server.kill())]);
    removeDirectory(directory);
  });

  const valueAt = async (url: string, query: string): Promise<{ value: number; isWhole: boolean }> => {
    const response = await fetch(`${url}/api/v1/query?${new URLSearchParams({ query })}`);
    const { data, warnings = [] } = (await response.json()) as {
      data?: { result: { value: [number, string] }[] };
      warnings?: string[];
    };
    return { value: Number(data?.result[0]?.value[1]), isWhole: response.ok && warnings.length === 0 };
  };
  const allSamples = 'sum(count_over_time(load[2h]))';

  for (const [index, [name, location]] of Object.entries(locations).entries()) {
    test(`with ${name}, a cut response never looks complete`, async (t) => {
      const url = await nginxUrl(location, (relay.address() as AddressInfo).port);
      const read = async (hosts: string): Promise<number> => {
        const matchers = [{ name: 'host', operator: '=~', value: hosts } as const];
        const body = wrapSnappy(encodeReadRequest([{ startMs: 0, endMs, matchers }], 'chunks'));
        return (
          await (await fetch(`${url}/api/v1/read`, { method: 'POST', headers: writeHeaders, body })).arrayBuffer()
        ).byteLength;
      };
      for (const [hosts, sizeBytes] of [
        ['[1-3].', 2 * mib],
        ['.+', 9 * mib],
      ] as const) {
        assert.ok((await read(hosts)) > sizeBytes);
        cutAfterBytes = sizeBytes / 2;
        await assert.rejects(read(hosts), /terminated|fetch failed/);
      }

      cutAfterBytes = 2 * mib;
      const told = await shell.run(`timbala export load --format=tsdb --output=blocks-${index} --http-addr=${url}`);
      assert.deepEqual([cutAfterBytes, told], [Infinity, 'Exported: 1,500,000 samples.\n']);

      await t.test("for Prometheus's remote read", { skip: !prometheus }, async () => {
        const config = `remote_read: [{url: '${url}/api/v1/read', read_recent: true}]\n`;
        const reader = await startPrometheus({
          directory: join(directory, `prometheus-${index}`),
          binary: prometheus?.path ?? '',
          config,
        });
        servers.push(reader);
        assert.deepEqual(await valueAt(reader.url, allSamples), { value: seriesCount * samplesCount, isWhole: true });
        cutAfterBytes = 1500 * kib;
        assert.equal((await valueAt(reader.url, allSamples)).isWhole, false);
      });
    });

    test(`with ${name}, an import and a sync store everything`, async () => {
      const node = await startNode(`destination-${index}`);
      const url = await nginxUrl(location, Number(new URL(node.url).port));
      const lines = Array.from(
        { length: 20_000 },
        (_, i) => `memory_bytes{namespace="shop",pod="web-${i}",container="app"} 1 ${endMs}\n`,
      );
      writeFileSync(join(shell.directory, 'pods.prom'), lines.join(''));
      await shell.run(`timbala import pods.prom --http-addr=${url}`);
      assert.equal((await valueAt(url, 'sum(last_over_time(memory_bytes[2h]))')).value, lines.length);
      await shell.run(`timbala sync ${source.url} ${url}`);
      assert.equal((await valueAt(url, allSamples)).value, seriesCount * samplesCount);
    });
  }
});
