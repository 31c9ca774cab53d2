// The file of the record, in virtual time. Its golden content was written from docs/formats/usage.md.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { dayMs, minuteMs, utf8Text } from '../../base/index.ts';
import { Members } from '../../cluster/members/index.ts';
import { StateFiles } from '../../storage/index.ts';
import type { PlainRecord } from './record.ts';
import { UsageService } from './service.ts';

const golden = readFileSync(new URL('../../../test/golden/usage/record-1.json', import.meta.url), 'utf8');
const unasked = (): never => assert.fail('no report is made');

/** A single node starts with `content` in the file, and reads `cpu`. Returns the file of a minute later. */
async function afterRead(content: string): Promise<{ readonly saved: PlainRecord; readonly log: TestLog }> {
  const [clock, disk, log] = [new SimClock(20_001 * dayMs), new SimDisk(), new TestLog()];
  const files = new StateFiles(disk, () => undefined, '.');
  files.save('usage', Buffer.from(content));
  const service = new UsageService({
    clock,
    disk,
    log,
    members: new Members(),
    isMember: false,
    facts: unasked,
    report: unasked,
    storedNames: unasked,
  });
  service.start({ ready: Promise.resolve() });
  await clock.advance(2000);
  service.note({ kind: 'names', tenants: ['shop'], names: ['cpu'] });
  for (let count = 0; count < 60; count++) await clock.advance(minuteMs / 60);
  service.stop();
  return { saved: JSON.parse(utf8Text(files.load('usage') ?? new Uint8Array())) as PlainRecord, log };
}

test('a stored record opens whole, and a read is added to it within a minute', async () => {
  const { saved } = await afterRead(golden);
  assert.deepEqual(saved, JSON.parse(golden.replace('["cpu", 20000]', '["cpu", 20001]')));
});

test('a file that cannot be read prevents no start, and observation begins again', async () => {
  for (const content of ['{"ver', golden.replace('"version": 1', '"version": 2')]) {
    const { saved, log } = await afterRead(content);
    assert.deepEqual(saved.observedDays, [20_001]);
    assert.match(JSON.stringify(log.lines), /usage-not-read/);
  }
});
