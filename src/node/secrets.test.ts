import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readGossipKeys } from './secrets.ts';

const directory = mkdtempSync(join(tmpdir(), 'timbala-secrets-'));
after(() => rmSync(directory, { recursive: true }));

function file(content: string | Uint8Array): string {
  const path = join(directory, 'file');
  writeFileSync(path, content);
  return path;
}

const base64 = (length: number, fill: number): string => Buffer.alloc(length, fill).toString('base64');

test('gossip keys are read one per line, in order, with every key length of AES', async () => {
  const path = file(`${base64(32, 1)}\n\n  ${base64(16, 2)}\r\n${base64(24, 3)}`);
  assert.deepEqual(
    (await readGossipKeys(path)).map((key) => [key.length, key[0]]),
    [
      [32, 1],
      [16, 2],
      [24, 3],
    ],
  );
});

test('keys are read from files with comments, byte-order marks and line ends of any system', async () => {
  const text = `# made in May\r\n${base64(32, 1)} # the new one\r\n\r\n${base64(16, 2)}\r\n`;
  const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le');
  for (const content of [text, `\ufeff${text}`, utf16, Buffer.from(utf16).swap16()]) {
    assert.deepEqual(
      (await readGossipKeys(file(content))).map((key) => [key.length, key[0]]),
      [
        [32, 1],
        [16, 2],
      ],
    );
  }
  await assert.rejects(() => readGossipKeys(file(utf16.subarray(2))), /GOSSIP_KEY: .*save it as UTF-8/);
});

test('an invalid key is refused with its file and line, but not shown', async () => {
  for (const wrong of [base64(31, 7), 'secret!!', `${base64(32, 1)} x`, `${base64(32, 1)}=`]) {
    const path = file(`${base64(32, 1)}\n${wrong}\n`);
    await assert.rejects(
      () => readGossipKeys(path),
      ({ message }) => /^GOSSIP_KEY: .*file, line 2: .*timbala key create/.test(message) && !message.includes(wrong),
    );
  }
  await assert.rejects(() => readGossipKeys(file('\n')), /GOSSIP_KEY: .* has no key/);
  await assert.rejects(() => readGossipKeys(join(directory, 'none')), /GOSSIP_KEY: .*none can't be read: ENOENT/);
});
