import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maskedUrl } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import { maskedLabels, maskedSettings } from './secrets.ts';

test('a parameter is shown only if it says what to collect, in a URL, a label and the file alike', () => {
  const cases: [name: string, value: string, isShown: boolean][] = [
    ['module', 'http_2xx', true],
    ['target', 'https://shop.example/health', true],
    ['match[]', '{job="node"}', true],
    ['collect[]', 'cpu', true],
    ['target', 'postgres://user:hush@db/shop', false],
    ['target', 'https://shop.example/health?hush', false],
    ['target', 'host=db password=hush', false],
    ['auth', 'hush', false],
    ['module_key', 'hush', false],
  ];
  for (const [name, value, isShown] of cases) {
    const label = `__param_${name}`;
    const settingsOf = (text: string) => ({
      params: { [name]: [text] },
      static_configs: [{ labels: { [label]: text } }],
      relabel_configs: [{ target_label: label, replacement: text }],
    });
    const expected = isShown ? value : '<secret>';
    const url = maskedUrl(`http://prober/probe?${new URLSearchParams({ [name]: value, token: 'hush' })}`);
    assert.deepEqual([...new URL(url).searchParams.values()], [expected, '<secret>']);
    assert.deepEqual(maskedLabels(Labels.of({ [label]: value })), { [label]: expected });
    assert.deepEqual(maskedSettings(settingsOf(value)), settingsOf(expected));
  }
  assert.deepEqual(maskedSettings({ endpoint_params: { module: 'hush' } }), {
    endpoint_params: { module: '<secret>' },
  });
});
