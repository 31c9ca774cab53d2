// A real process on the directories of the releases without rollups: it gives their answers, and adds rollups without being asked.
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { blockKind } from '../../src/storage/index/block-file.ts';
import { until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import type { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';

const scratch = new Scratch();

interface Explained {
  readonly result: unknown;
  readonly explain: { readonly parts: readonly { samplesRead: number; samplesFromRollups?: number }[] };
}

/** Demands the recorded answers, and returns the fraction of their samples that came from rollups. */
async function sparedFraction({ url }: ServerProcess, recorded: object): Promise<number> {
  let read = 0;
  let spared = 0;
  for (const [question, result] of Object.entries(recorded)) {
    const response = await fetch(`${url}/api/v1/${question}&explain=true`);
    const { data, warnings = [] } = (await response.json()) as { data: Explained; warnings?: string[] };
    assert.deepEqual([data.result, warnings], [result, []]);
    read += data.explain.parts[0]?.samplesRead ?? 0;
    spared += data.explain.parts[0]?.samplesFromRollups ?? 0;
  }
  return spared / (read + spared);
}

for (const version of ['0.1.0', '0.2.0']) {
  test(`parts of release ${version} get rollups, and damaged rollups change no answer`, async (t) => {
    const golden = join(import.meta.dirname, '../golden/releases', version, 'without-rollups');
    const recorded = JSON.parse(readFileSync(`${golden}.json`, 'utf8')) as object;
    const directory = join(scratch.directory, version);
    cpSync(golden, join(directory, 'data'), { recursive: true });
    let server = await startTimbala({ directory });
    t.after(() => server.kill());
    await until(async () => (await sparedFraction(server, recorded)) > 0.98, 'both parts have rollups');

    await server.stop();
    const parts = join(directory, 'data', 'parts');
    const hasRollups = (name: string): boolean =>
      /"rollupBytes": [1-9]/.test(readFileSync(join(parts, name, 'meta.json'), 'utf8'));
    const index = join(parts, readdirSync(parts).find(hasRollups) ?? '', 'index');
    const bytes = readFileSync(index);
    let at = 16;
    while (bytes.readUInt8(at) !== blockKind.rollups) at += 16 + 16 * Math.ceil(bytes.readUInt32LE(at + 4) / 16);
    bytes.writeUInt8(bytes.readUInt8(at + 100) ^ 1, at + 100);
    writeFileSync(index, bytes);
    server = await startTimbala({ directory });
    const share = await sparedFraction(server, recorded);
    assert.ok(share > 0.4 && share < 0.6, `${share}`);
  });
}
