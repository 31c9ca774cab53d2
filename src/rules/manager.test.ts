import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../sim/world.ts';
import { TestLog } from '../server/test-node.ts';
import { RuleManager } from './manager.ts';
import { MemoryStorage } from './unit/memory-storage.ts';

test('settings that a later version has written leave those in force that this one could read last', (t) => {
  const manager = new RuleManager(() => ({
    storage: new MemoryStorage(60_000),
    clock: new SimWorld(1).clock,
    log: new TestLog(),
    duty: async () => undefined,
    notify: async () => 'taken',
  }));
  t.after(() => manager.stop());
  const group = { name: 'rules/default/n/g', text: '{name: g, rules: [{alert: A, expr: up}]}' };
  const settingsAfter = (text: string): unknown[] => {
    manager.follow([{ name: 'global', text }, group], '');
    const { intervalMs, externalLabels } = manager.runners.get(group.name)?.group ?? {};
    return [intervalMs, externalLabels?.toObject(), manager.mistakes.length];
  };
  const known = 'evaluation_interval: 15s\nexternal_labels: {site: north}\n';
  assert.deepEqual(settingsAfter(known), [15_000, { site: 'north' }, 0]);
  assert.deepEqual(settingsAfter(`${known}later_key: 1\n`), [15_000, { site: 'north' }, 1]);
  assert.deepEqual(settingsAfter(''), [60_000, {}, 0]);
});
