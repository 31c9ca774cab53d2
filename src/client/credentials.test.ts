import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scratch } from '../../test/rules/support.ts';
import { serve } from '../../test/scrape/support.ts';
import { answerFailure, askNode, nodeAt } from './asked-node.ts';
import { credentialsOf } from './credentials.ts';

const scratch = new Scratch();
const headerOf = (query: string, pair: string, environment: Record<string, string>): string | undefined =>
  credentialsOf(new URL(`http://node/${query}`), pair, environment)?.authorization();

test('a token comes from a variable or a file, and the address wins over both', () => {
  const file = scratch.write('token', '\uFEFFof.a.file\r\n');
  const other = scratch.write('other', 'Bearer other\n');
  assert.equal(headerOf('', ':', { TIMBALA_TOKEN: '', TIMBALA_TOKEN_FILE: '' }), undefined);
  assert.equal(headerOf('', ':', { TIMBALA_TOKEN: 'given' }), 'Bearer given');
  assert.equal(headerOf('', ':', { TIMBALA_TOKEN_FILE: file }), 'Bearer of.a.file');
  assert.equal(headerOf(`?token_file=${other}`, ':', { TIMBALA_TOKEN: 'given' }), 'Bearer other');
  assert.equal(headerOf('', 'a:b', { TIMBALA_TOKEN: 'given' }), `Basic ${btoa('a:b')}`);
});

test('a mistake says what is wrong, and quotes no token', () => {
  const mistakes: readonly (readonly [Parameters<typeof headerOf>, RegExp])[] = [
    [['', ':', { TIMBALA_TOKEN: 'SECRET', TIMBALA_TOKEN_FILE: 'a' }], /set only one/],
    [['?token_file=a', 'a:SECRET', {}], /give only one/],
    [['', ':', { TIMBALA_TOKEN: 'SECRET\nSECRET' }], /TIMBALA_TOKEN has spaces, lines/],
    [['', ':', { TIMBALA_TOKEN_FILE: scratch.write('empty', '\n') }], /empty is empty/],
    [
      ['', ':', { TIMBALA_TOKEN_FILE: `${scratch.directory}/missing` }],
      /missing can't be read: .*TIMBALA_TOKEN_FILE names/,
    ],
  ];
  for (const [given, expected] of mistakes)
    assert.throws(
      () => headerOf(...given),
      ({ message }: Error) => expected.test(message) && !message.includes('SECRET'),
    );
});

test('a command sends the token that its file has now, and says where to renew it', async (t) => {
  const address = await serve(t, ({ headers }, response) => void response.end(headers.authorization));
  const node = nodeAt(`${address}?token_file=${scratch.write('rotated', 'first')}`);
  assert.equal(String((await askNode(node, '/')).body), 'Bearer first');
  scratch.write('rotated', 'second');
  assert.equal(String((await askNode(node, '/')).body), 'Bearer second');
  assert.match(answerFailure(node, 401, '', 'read').remedy ?? '', /renew the token in \S+rotated$/);
});
