// Writes the golden data of the checkout in which it runs: `node scripts/run.mjs test/golden/releases/record.ts VERSION`.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/base/index.ts';
import { recordBucketStore } from './bucket.ts';
import { answersOf, writeDirectory } from './directory.ts';
import { loadDisk, saveDisk } from './disk-files.ts';
import { runMember, stateOf } from './member.ts';
import { examples } from './messages.ts';

const folder = join(import.meta.dirname, present(process.argv[2], 'the version, as an argument'));
// Fails if the folder exists: golden data is never written again.
mkdirSync(folder);
const saveJson = (name: string, value: unknown): void =>
  writeFileSync(join(folder, name), `${JSON.stringify(value, undefined, 2)}\n`);

saveDisk(await writeDirectory(), join(folder, 'node'));
saveJson('node.json', await answersOf(loadDisk(join(folder, 'node'))));
await recordBucketStore(join(folder, 'bucket'));
saveDisk(await runMember(), join(folder, 'member'), 'cluster');
saveJson('member.json', stateOf(loadDisk(join(folder, 'member'))));
const written = Object.entries(examples).map(([name, { write }]) => [name, Buffer.from(write()).toString('hex')]);
saveJson('messages.json', Object.fromEntries(written));
