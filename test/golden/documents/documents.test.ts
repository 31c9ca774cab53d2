// Version 1 of docs/formats/documents.md. The file and the figures were made from that page, without Timbala's code.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { DocumentSet, writtenNamesIn } from '../../../src/documents/index.ts';
import { partitionOf, slotsOf, withGlobal } from '../../../src/rules/definitions.ts';
import { parseGroup } from '../../../src/rules/index.ts';
import { usualGlobal } from '../../../src/rules/settings/index.ts';
import { documentsStateName, StateFiles } from '../../../src/storage/index.ts';
import { loadDisk } from '../releases/disk-files.ts';

const disk = loadDisk(join(import.meta.dirname, 'files'));
const content = new StateFiles(disk, assert.ifError, '.').load(documentsStateName) ?? assert.fail('no file');
const saved: Uint8Array[] = [];
const documents = new DocumentSet(content, async (bytes) => void saved.push(bytes));

test('the file is read, and written in the same way', async () => {
  assert.deepEqual(
    documents.all.map(({ name, version, isFromFile }) => [name, version, isFromFile]),
    [
      ['global', 1, true],
      ['rules/default/a%2Fb/gone', 2, false],
      ['rules/default/a%2Fb/z%C3%BC', 300, false],
    ],
  );
  assert.equal(documents.hash, 'ecce0a101885e19e351114b2ccdd3f85');
  assert.deepEqual(writtenNamesIn(content).slice(-3), ['old', 'new', 'older']);
  await documents.change(() => [], new Map([['global', 'seen']]));
  assert.deepEqual(saved, [content]);
});

test('a group keeps its partition, its slots and the ids of its rules', () => {
  const group = withGlobal(parseGroup(documents.present[1]?.text ?? '', '', 'a/b'), usualGlobal, '');
  assert.deepEqual(
    [partitionOf(group), slotsOf(group)(59_999), group.rules[0]?.id],
    [12_437, 17_000, '762d5021bb5451e3'],
  );
});
