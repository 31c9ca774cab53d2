import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../base/index.ts';
import { parseLimits } from './parse.ts';
import { voidEntryRefusal } from './void-entries.ts';

const limitsOf = (yaml: string) => parseLimits(yaml, 'limits.yml');
const refusalOf = (yaml: string): string => voidEntryRefusal(limitsOf(yaml), 3650 * dayMs) ?? '';
const billing = `{match: '{team="billing"}', keep: 5y}`;

test('an entry is void if a shorter one selects all its series, and the remedy spares them', () => {
  const table: readonly (readonly [string, RegExp])[] = [
    [
      `retention: [{keep: 1y}, ${billing}]`,
      /keeps \{team="billing"\} for 5y never .* all series for 1y.*\{team!="billing"\}$/,
    ],
    [
      `retention: [{match: '{env=~"a|b", team=~"x.*"}', keep: 5y}, {match: '{env=~"a|b"}', keep: 1y}]`,
      /selector \{env=~"a\|b", team!~"x.\*"\}$/,
    ],
    [`retention: [{match: 'up{a="1"}', keep: 2d}, {match: '{a="1", __name__="up"}', keep: 3d}]`, /remove one of them/],
    [
      '{retention: [{keep: 1y}], tenants: {shop: {retention: [{keep: 2y}]}}}',
      /all series of the tenant shop for 2y .* move the shorter/,
    ],
    [`tenants: {shop: {retention: [{keep: 1y}, ${billing}]}}`, /another keeps all series of the tenant shop for 1y/],
    ['retention: [{keep: 20y}]', /--retention keeps nothing for more than 3650 days/],
  ];
  for (const [yaml, expected] of table) assert.match(refusalOf(yaml), expected);
});

test('entries that can apply are accepted', () => {
  for (const yaml of [
    `retention: [{match: '{team!="billing"}', keep: 1y}, ${billing}]`,
    `retention: [{keep: 6y}, ${billing}, ${billing}]`,
    `retention: [{match: '{team="billing", env="test"}', keep: 1y}, ${billing}]`,
    `{retention: [${billing}], tenants: {shop: {retention: [{keep: 1y}]}, bank: {retention: [{keep: 2y}]}}}`,
  ])
    assert.equal(refusalOf(yaml), '', yaml);
});

test('a void entry that was there before stops no other change', () => {
  const earlier = limitsOf(`retention: [{keep: 1y}, ${billing}]`);
  assert.equal(
    voidEntryRefusal(limitsOf(`{series: 5, retention: [${billing}, {keep: 1y}]}`), undefined, [earlier]),
    undefined,
  );
  assert.match(
    voidEntryRefusal(limitsOf(`retention: [{keep: 2y}, ${billing}]`), undefined, [earlier]) ?? '',
    /never applies/,
  );
});
