import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyPanel, readAddress as readParameters, writeAddress } from './address.ts';

const readAddress = (search: string) => readParameters(new URLSearchParams(search));

test('links of Prometheus 2 and 3 are understood', () => {
  const old = readAddress(
    '?g0.expr=rate(a%5B5m%5D)&g0.tab=0&g0.range_input=2h&g0.end_input=2026-12-19%2018%3A00%3A00&g0.step_input=30',
  );
  assert.deepEqual(old[0], {
    expressions: ['rate(a[5m])'],
    view: 'graph',
    rangeS: 7_200,
    endMs: Date.UTC(2026, 11, 19, 18),
    stepS: 30,
  });
  assert.deepEqual(
    ['stacked=1', 'display_mode=stacked', 'stacked=0', 'display_mode=lines'].map(
      (part) => readAddress(`g0.${part}`)[0]?.isStacked,
    ),
    [true, true, undefined, undefined],
  );
  // As alerts carry it.
  assert.equal(readAddress('g0.expr=up+%3D%3D+0&g0.tab=1')[0]?.view, 'table');
  assert.equal(readAddress('g0.expr=up+%3D%3D+0&g0.tab=1')[0]?.expressions[0], 'up == 0');
  assert.equal(readAddress('g0.expr=a&g0.res_type=auto&g0.res_density=medium')[0]?.stepS, undefined);
});

test('each panel of a link has its own view, range, end, step and switches', () => {
  const link = [
    'g0.expr=a&g0.tab=table&g0.res_type=fixed&g0.res_step=60&g0.moment_input=2026-12-19+18:00:00',
    'g1.expr=b&g1.tab=graph&g1.range_input=1w&g1.display_mode=stacked&g1.show_exemplars=1',
    'g2.expr=&g3.expr=c&g3.tab=0&g3.display_mode=heatmap&g3.show_exemplars=0&g5.expr=d',
  ];
  assert.deepEqual(readAddress(link.join('&')), [
    { ...emptyPanel, expressions: ['a'], view: 'table', stepS: 60, endMs: Date.UTC(2026, 11, 19, 18) },
    { ...emptyPanel, expressions: ['b'], rangeS: 604_800, isStacked: true, showsExemplars: true },
    emptyPanel,
    { ...emptyPanel, expressions: ['c'], view: 'heatmap' },
  ]);
});

test('an address means what it was made of', () => {
  const state = {
    expressions: ['a{b="&=#+%"}', 'c'],
    view: 'raw',
    rangeS: 5_400,
    endMs: Date.UTC(2026, 0, 2, 3, 4, 5),
    stepS: 15,
    isStacked: true,
  };
  const panels = [state, emptyPanel, { ...state, endMs: undefined, stepS: undefined, showsExemplars: true }];
  assert.deepEqual(readAddress(writeAddress(...panels)), panels);
});

test('an address without an expression, or with nonsense, shows what a new page does', () => {
  const empty = { expressions: [], view: 'graph', rangeS: 3_600, endMs: undefined, stepS: undefined };
  assert.deepEqual(readAddress(''), [empty]);
  assert.deepEqual(readAddress('g0.expr=&g0.range_input=x&g0.end_input=y&g0.step_input=-1'), [empty]);
});
