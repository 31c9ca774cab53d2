import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChunkWriter } from './chunk-writer.ts';

test('texts are written as UTF-8, whatever their length and wherever their ASCII ends', () => {
  const texts = [0, 1, 62, 63, 64, 65, 9000].flatMap((length) =>
    ['', '\x7f', '\x80', 'é', 'Ā', '\u{1f600}'].flatMap((other) => [
      'a'.repeat(length) + other,
      other + 'b'.repeat(length),
    ]),
  );
  const writer = new ChunkWriter();
  for (const text of texts) writer.text(text);
  assert.deepEqual(Buffer.from(writer.finish()), Buffer.from(texts.join('')));
});
