import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../base/index.ts';
import { type DocumentChange, DocumentSet, FilePublisher, groupDocumentName, groupOfName } from './index.ts';

const change = (group: string, text: string, isFromFile = false): DocumentChange => ({
  name: groupDocumentName({ namespace: isFromFile ? 'file' : 'api', group }),
  text,
  isFromFile,
  recordedNames: text === '' ? [] : [text.slice(0, 5)],
});
const newSet = (): DocumentSet => new DocumentSet(undefined, async () => undefined);
const textsOf = ({ present }: DocumentSet): string => present.map(({ text }) => text).join();
const publish = (documents: DocumentSet, ...texts: string[]): Promise<void> =>
  new FilePublisher(documents, false).publish(
    { global: undefined, rules: texts.map((text) => change(text, text, true)) },
    { spread: (act) => act() },
  );

test('changes at two nodes at once come to one result, and a removed document does not come back', async () => {
  const a = newSet();
  const b = newSet();
  await a.change(() => [change('g', 'one'), change('gone', 'old')]);
  await b.merge(a.all);
  const earlier = b.all;
  await a.change(() => [change('g', 'two'), change('gone', '')]);
  await b.change(() => [change('g', 'three')]);
  await Promise.all([a.merge(b.all), b.merge(a.all), b.merge(earlier)]);
  assert.deepEqual(a.all, b.all);
  assert.match(textsOf(a), /^(?:two|three)$/);
  assert.deepEqual(a.all[1]?.recordedNames, ['old']);
});

test('a change that is too large, or that the disk refuses, changes nothing', async () => {
  const documents = newSet();
  const large = Array.from({ length: 32 }, (_, index) => change(String(index), 'x'.repeat(mib)));
  for (const all of [[change('a', 'small'), change('b', 'x'.repeat(mib + 1))], large]) {
    await assert.rejects(
      documents.change(() => all),
      /DOCUMENTS_TOO_LARGE/,
    );
  }
  const full = new DocumentSet(undefined, () => Promise.reject(new Error('ENOSPC')));
  await assert.rejects(
    full.change(() => [change('a', 'small')]),
    /ENOSPC/,
  );
  assert.deepEqual([documents.all, full.all], [[], []]);
});

test("a member's files count when they change, but not when it starts or joins with old ones", async () => {
  const a = newSet();
  const b = newSet();
  await a.change(() => [change('g', 'api')]);
  await publish(a, 'old');
  await b.merge(a.all);
  await publish(b, 'older');
  assert.equal(textsOf(b), 'api,old');
  await publish(b, 'new');
  await a.merge(b.all);
  await publish(a, 'old');
  assert.equal(textsOf(a), 'api,new');
  await publish(a);
  assert.equal(textsOf(a), 'api');
});

test('each group has one name', () => {
  const place = { tenant: 'shop', namespace: 'a/b %', group: 'ü' };
  assert.deepEqual(groupOfName(groupDocumentName(place)), place);
  const others = [
    'rules/default/a/%67',
    'rules/a%20b/a/g',
    'rules/default/a/g/h',
    'rules/default/a/%',
    'rules/default//g',
  ];
  assert.deepEqual(others.filter(groupOfName), []);
});

test('a tenant leaves room for the documents of others, and can still shrink its own', async () => {
  const documents = newSet();
  const put = (name: string, sizeBytes: number): Promise<void> =>
    documents.change(() => [{ ...change('', 'x'.repeat(sizeBytes)), name }]);
  for (let index = 0; index < 28; index++) await put(`rules/shop/big/${index}`, mib);
  await assert.rejects(put('rules/shop/big/28', mib), /DOCUMENTS_TOO_LARGE: the rules of the tenant shop /);
  await put('rules/bank/small/0', mib);
  await put('limits', mib);
  await put('rules/shop/big/0', 1000);
  await put('rules/default/small/0', mib);
});
