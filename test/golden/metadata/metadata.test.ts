// Version 1 of docs/formats/metadata.md: the file of a node with two metrics, its request from group 3 on, and its reply to an empty
// node. The bytes were made from that page, without Timbala's code.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { encode } from '../../../src/cluster/codec.ts';
import { metadataReply, metadataRequest } from '../../../src/cluster/messages.ts';
import { defaultIngesterLimits, stateFiles, StateFiles } from '../../../src/storage/index.ts';
import { MetadataStore } from '../../../src/storage/ingester/metadata-store.ts';
import { readFile } from '../../../src/storage/read-file.ts';
import { loadDisk } from '../releases/disk-files.ts';

const disk = loadDisk(join(import.meta.dirname, 'files'));
const content = new StateFiles(disk, assert.ifError, '.').load(stateFiles.metadata.name) ?? assert.fail('no file');
const store = new MetadataStore(defaultIngesterLimits);
const noDigests = store.digests();
store.merge(content);

test('the file is read, and written in the same way', () => {
  assert.deepEqual(store.page(), {
    entries: [
      { metric: 'orders_total', type: 'counter', help: 'Orders that were paid.', unit: '' },
      { metric: 'room.temperature', type: 'gauge', help: 'Température.', unit: 'celsius' },
    ],
    isIncomplete: true,
  });
  assert.deepEqual(store.encode(), content);
});

test('request and reply have the same bytes', () => {
  assert.deepEqual(encode(metadataRequest, { digests: store.digests(), firstGroup: 3 }), readFile(disk, 'request'));
  assert.deepEqual(encode(metadataReply, store.difference(noDigests, 0)), readFile(disk, 'reply'));
});
