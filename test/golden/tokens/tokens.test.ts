// The file `documents` with two tokens and a revoked one, and the file `access`, as release 0.9.0 has written them.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { tokensIn } from '../../../src/access/index.ts';
import { NodeDisk, NodeHashes } from '../../../src/node/index.ts';
import { openDocuments } from '../../../src/server/documents/document-file.ts';
import { StateFiles } from '../../../src/storage/index.ts';
import { TestLog } from '../../fixtures/server/node.ts';

const sha256 = (text: string): string => new NodeHashes().plain(text);

test('stored tokens keep their secrets, roles and tenants, and a revoked one stays revoked', () => {
  const disk = new NodeDisk(join(import.meta.dirname, 'files'));
  const documents = openDocuments({ disk, log: new TestLog() }, false);
  assert.deepEqual(tokensIn(documents.all), [
    { name: 'grafana', sha256: sha256('timbala_grafana'), roles: ['read'] },
    { name: 'shop', sha256: sha256('timbala_shop'), roles: ['read', 'write'], tenants: ['shop'] },
  ]);
  assert.partialDeepStrictEqual(documents.get('tokens/revoked'), { text: '', version: 2 });
  assert.equal(new StateFiles(disk, () => undefined, '.').load('access')?.length, 0);
});
