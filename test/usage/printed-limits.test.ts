// The printed limits, as the node reads them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LimitsInForce } from '../../src/api/status-pages.ts';
import { parseLimits, readStoredLimits } from '../../src/limits/index.ts';
import { limitsWithDrop, yamlText } from '../../ui/pages/cardinality/drop-rules.ts';

const inForce = `
series: 2000000
metrics: {"null": 5, "a: b": none, "温度\\n": 7}
drop: ['{path="it''s # \\\\d"}']
retention:
  - &short {match: '{env="test"}', keep: 7d}
  - keep: 1y
tenants:
  shop: {series: 10, drop: , retention: [*short]}
  idle: {}
`;

function pasted(text: string, tenants: readonly string[], areTenantsOn: boolean): string {
  const metrics = tenants.map((tenant) => ({ tenant, metric: 'debug' }));
  return yamlText(
    limitsWithDrop(readStoredLimits(text, 'limits').content as LimitsInForce['limits'], metrics, areTenantsOn),
  );
}

test('the rule is added to the limits in force, and changes nothing else', () => {
  const before = parseLimits(inForce, 'before');
  const rule = [['__name__', '=~', 'debug']];
  const text = pasted(inForce, ['default'], false);
  assert.deepEqual(parseLimits(text, 'after'), { ...before, drop: [...before.drop, rule] });
  assert.equal(pasted(text, ['default'], false), text);

  const unset = parseLimits('tenants: {new: {}}', 'unset').tenants.get('new');
  const tenants = new Map<string, unknown>(before.tenants)
    .set('shop', { ...before.tenants.get('shop'), drop: [rule] })
    .set('constructor', { ...unset, drop: [rule] });
  assert.deepEqual(parseLimits(pasted(inForce, ['shop', 'constructor'], true), 'after'), { ...before, tenants });
});
