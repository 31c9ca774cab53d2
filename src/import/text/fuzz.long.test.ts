// Damaged JSON answers and damaged text over HTTP end in a named error or a result, in bounded time and memory.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { mib, TimbalaError } from '../../base/index.ts';
import { translateText } from '../../wire/text/index.ts';
import { samplesIn, samplesOf } from '../../../test/fixtures/import/text-import.ts';

const metric = { __name__: 'up', job: 'ä"\\' };
const result = [
  {
    metric,
    values: [
      [1704067200, '1'],
      [1704067215.5, 'NaN'],
    ],
    histograms: [[1704067230, { count: '1' }]],
  },
  { metric, value: [1704067260, '+Inf'] },
  { metric, values: [1, null], timestamps: [1704067300000, 1704067400000] },
];
const answer = { status: 'success', data: { resultType: 'matrix', result }, warnings: [] };
const page = String.raw`# HELP wait_seconds How long\nit takes.
# TYPE wait_seconds histogram
# UNIT wait_seconds seconds
wait_seconds_bucket{le="1",job="ä\"\\"} 3 1704067200.5 # {trace_id="a"} 0.5 1704067200
{"a.b","c.d"="e"} -Inf
up 1e3 1704067200000
# EOF
`;

const signs = [...'{}[]",:\\#=\n\r\t .-e09\0', '1e999', '\\ud800', '"data":', '"metric":{}', '# TYPE "', '{count:'];
const insertion = fc.oneof(
  fc.constantFrom(...signs).map((sign) => Buffer.from(sign)),
  fc.uint8Array({ maxLength: 3 }),
);
/** Each edit replaces some bytes. Its insertion may be repeated, for deep nesting and long runs. */
const edits = fc.array(
  fc.record({ at: fc.nat(1000), removed: fc.nat(8), insertion, times: fc.constantFrom(0, 1, 1, 1, 1, 2, 20_000) }),
  { minLength: 1, maxLength: 3 },
);

async function fuzz(
  texts: readonly string[],
  seed: number,
  read: (bytes: Uint8Array) => Promise<unknown>,
): Promise<void> {
  const outcomes = { read: 0, refused: 0 };
  const residentKib = process.resourceUsage().maxRSS;
  await fc.assert(
    fc.property(fc.constantFrom(...texts), edits, async (text, changes) => {
      let bytes = Buffer.from(text);
      for (const { at, removed, insertion: added, times } of changes) {
        const start = at % (bytes.length + 1);
        const repeated = Buffer.alloc(added.length * times, added.length > 0 ? added : 0);
        bytes = Buffer.concat([bytes.subarray(0, start), repeated, bytes.subarray(start + removed)]);
      }
      const before = process.cpuUsage();
      try {
        await read(bytes);
        outcomes.read++;
      } catch (error) {
        assert.ok(error instanceof TimbalaError, String(error));
        assert.match(error.message, /^TEXT_INVALID: (?:file, )?line [1-9]\d*: .{1,1000}$/s);
        outcomes.refused++;
      }
      assert.ok(process.cpuUsage(before).user < 1e6, 'a second is enough');
    }),
    { seed, numRuns: 1000 },
  );
  assert.ok(outcomes.read > 20 && outcomes.refused > 20, JSON.stringify(outcomes));
  assert.ok(process.resourceUsage().maxRSS - residentKib < 400 * 1024, 'the memory is bounded');
}

test('damaged JSON answers are read or refused with a line', () =>
  fuzz([JSON.stringify(answer), JSON.stringify(answer, undefined, 1), JSON.stringify(result[2])], 27, (bytes) =>
    samplesOf(bytes, { reading: { format: 'jsonl' }, chunkBytes: 1500 }),
  ));

test('damaged text over HTTP is translated or refused with a line', () =>
  fuzz([page], 28, (bytes) => translateText(bytes, { labels: [], timeMs: 1 }, mib)));

test('a small text whose series would be large is refused', async () => {
  const text = Buffer.from(Array.from({ length: 1000 }, (_, i) => `a${i} 1\n`).join(''));
  const labelled = (length: number) => translateText(text, { labels: [['b', 'c'.repeat(length)]], timeMs: 1 }, 4 * mib);
  assert.equal((await labelled(3000)).bodies.flatMap(samplesIn).length, 1000);
  await assert.rejects(labelled(60_000), { code: 'WIRE_TOO_LARGE' });
});
