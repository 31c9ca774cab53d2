// A template comes from anyone who may change rules, and is expanded in the thread of all rules.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertSurvivesMutations } from '../../../test/support/mutations.ts';
import { Labels } from '../../model/index.ts';
import { AlertTemplate, Expansion } from './index.ts';

const templates = [
  '{{ $labels.job }} has {{ $value | humanize }}, {{ humanize1024 $value }} and {{ humanizePercentage 0.5 }}',
  '{{ range $i, $e := query "up" | sortByLabel "job" }}{{ if gt $i 0 }}, {{ else }}{{ continue }}{{ end }}{{ $e | label "job" }}{{ end }}',
  '{{ define "a" }}{{ with .Labels }}{{ index . "job" | toUpper }}{{ end }}{{ end }}{{- template "a" . -}} {{/* note */}}',
  '{{ printf "%-8.3f %05d %q %x %[1]*e %v" $value 12 `raw` 0x1F \'a\' }} {{ slice "abcdef" 1 3 }} {{ len $labels }}',
  '{{ reReplaceAll "(a+):.*" "$1" "aa:1" }} {{ match "^n" $labels.job }} {{ stripPort "h:80" }} {{ parseDuration "1h" }}',
  '{{ humanizeDuration 1e5 }} {{ humanizeTimestamp 1.7e9 }} {{ (toTime 1e9).Format "2006-01-02 15:04" }} {{ range 3 }}x{{ end }}',
  '{{ $a := (args 1 "b") }}{{ $a = and 1 (or 0 $a.arg1) }}{{ $a | urlquery | html | js }} {{ query "up" | first | value }}',
];
/** Errors of the expansion become its text, and these words would be those of a bug. */
const ofJavaScript =
  /Cannot read|is not (?:a function|iterable)|Invalid (?:array|string|count|time value|code point)|call stack|BigInt|ASSERTION/;

test('a mutated template is refused, or is expanded without a bug', async () => {
  const sample = { labels: Labels.of({ job: 'node' }), timeMs: 0, value: 1234.5 };
  const terms = {
    alertName: 'A',
    nowMs: 0,
    externalLabels: Labels.of({}),
    externalUrl: '',
    query: async () => [sample, sample],
  };
  const valid = templates.map((text) => Buffer.from(text));
  await assertSurvivesMutations(valid, /^TEMPLATE_INVALID$/, async (bytes) => {
    const text = Buffer.from(bytes).toString();
    const [[, expanded = ''] = []] = await new Expansion(terms).expand([['', new AlertTemplate(text)]], sample);
    assert.doesNotMatch(expanded, templates.includes(text) ? /<error/ : ofJavaScript);
  });
});
