// The same samples in all formats and variants give the same result, and unreadable files give useful errors.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { importOf, samplesOf, type TestFile } from '../../../test/fixtures/import/text-import.ts';

const one = '3ff0000000000000';
const half = '3ff8000000000000';
const expected = [
  `up{instance="Zürich"} 1704067200000 ${one}`,
  `up{instance="Zürich"} 1704067215500 ${half}`,
  `up{instance="b"} 1704067200000 c059000000000000`,
];

const openMetrics = `# HELP up Whether it is up.
# TYPE up gauge
up{instance="Zürich"} 1 1704067200
up{instance="Zürich"} 1.5 1704067215.5
up{instance="b"} -100 1704067200.000
# EOF
`;
const jsonLines = `{"metric":{"__name__":"up","instance":"Zürich"},"values":[1,1.5],"timestamps":[1704067200000,1704067215500]}
{"metric":{"__name__":"up","instance":"b"},"values":[-100],"timestamps":[1704067200000]}
`;
const longCsv = `time,value,metric,instance
2024-01-01T00:00:00Z,1,up,Zürich
2024-01-01T00:00:15.5Z,1.5,up,Zürich
2024-01-01T00:00:00Z,-100,up,b
`;
const wideCsv = `"Time","up{instance=""Zürich""}","{__name__=""up"", instance=""b""}"
1704067200000,1,-100
1704067215500,1.5,
`;
const results = [
  {
    metric: { __name__: 'up', instance: 'Zürich' },
    values: [
      [1704067200, '1'],
      [1704067215.5, '1.5'],
    ],
  },
  { metric: { __name__: 'up', instance: 'b' }, value: [1704067200, '-100'] },
];
const answer = { status: 'success', data: { resultType: 'matrix', result: results, stats: { a: [1] } } };
const files = { 'a.om': openMetrics, 'a.jsonl': jsonLines, 'long.csv': longCsv, 'wide.csv': wideCsv };

function utf16(text: string, isBigEndian: boolean): Uint8Array {
  const bytes = Buffer.from(`\ufeff${text}`, 'utf16le');
  return isBigEndian ? bytes.swap16() : bytes;
}

const spellings: readonly (readonly [string, (text: string) => string | Uint8Array, TestFile?])[] = [
  ['as it is', (text) => text],
  ['in parts of a few bytes', (text) => text, { chunkBytes: 3 }],
  ['packed with gzip', (text) => gzipSync(text)],
  ['packed in two pieces', (text) => Buffer.concat([gzipSync(text.slice(0, 100)), gzipSync(text.slice(100))])],
  ['with a byte-order mark', (text) => `\ufeff${text}`],
  ['UTF-16 of Windows', (text) => utf16(text, false)],
  ['UTF-16, big-endian', (text) => utf16(text, true)],
  ['UTF-16 without a byte-order mark', (text) => Buffer.from(text, 'utf16le')],
  ['Latin-1, named', (text) => Buffer.from(text, 'latin1'), { reading: { encoding: 'latin1' } }],
  ['line ends of Windows', (text) => text.replaceAll('\n', '\r\n')],
  ['line ends of old Macs', (text) => text.replaceAll('\n', '\r')],
  ['no line end at the end', (text) => text.trimEnd()],
  ['empty lines', (text) => text.replace(/\n(.*\n)$/, '\n\n   \n$1\n\n')],
];

for (const [file, text] of Object.entries(files)) {
  test(`${file} gives the same samples in every variant`, async () => {
    for (const [what, spell, more = {}] of spellings) {
      assert.deepEqual(await samplesOf(spell(text), { name: file, ...more }), expected, what);
      assert.deepEqual(await samplesOf(spell(text), more), expected, `${what}, from standard input`);
    }
  });
}

test('a file may arrive in parts that end anywhere', async () => {
  for (const [name, text] of Object.entries(files)) {
    const lines = text.trimEnd().split('\n');
    const long = [lines[0], ...Array.from({ length: 300 }, () => lines.slice(1)).flat()].join('\n');
    const whole = await samplesOf(long, { name });
    assert.ok(whole.length > 300, name);
    assert.deepEqual(await samplesOf(long, { name, chunkBytes: 97 }), whole, name);
  }
});

test('OpenMetrics may lack its end, or be the older format with times in milliseconds', async () => {
  const older = `up{instance="Zürich",} 1 1704067200000
up {instance="Zürich"}\t1.5e0 1704067215500\u0020
up{instance="b"} -1e+02 1704067200000`;
  assert.deepEqual(await samplesOf(older), expected);
  const ofGo = openMetrics.replace('1704067215.5', '1.7040672155e+09').replace('# EOF\n', '');
  assert.deepEqual(await samplesOf(ofGo), expected);
});

test('OpenMetrics may have exemplars, which use the time of the sample if they have none', async () => {
  for (const [behind, exemplar] of [
    ['# {trace_id="} 7 8"} 0.5 1704067200.25', 'trace_id,} 7 8 1704067200250 0.5'],
    ['# {} 2', ' 1704067215500 2'],
    ['# {a} 2', undefined],
    ['# a remark', undefined],
  ] as const) {
    const found = await samplesOf(openMetrics.replace('15.5\n', `15.5 ${behind}\n`));
    assert.deepEqual(
      found.filter((line) => !line.includes('#')),
      expected,
    );
    assert.deepEqual(
      found.filter((line) => line.includes('#')),
      exemplar === undefined ? [] : [`up{instance="Zürich"} # ${exemplar}`],
    );
  }
});

test('names and labels may contain any characters', async () => {
  const lines = [
    String.raw`{"http.status","service name"="a\\b\"c\n} 5",x=""} 1 1704067200.0`,
    String.raw`foo{a="\d"} 1 1704067200.0`,
  ];
  assert.deepEqual(await samplesOf(lines.join('\n')), [
    String.raw`foo{a="\\d"} 1704067200000 ${one}`,
    String.raw`{"http.status", "service name"="a\\b\"c\n} 5"} 1704067200000 ${one}`,
  ]);
});

test('VictoriaMetrics’s JSON lines have null for stale markers, and keys in any order', async () => {
  const text = `{"timestamps": [1704067200000, 1704067201000,1704067202000, 1704067203000], "x":{"a":["}"]},
    "values": [null, "Infinity", "-Infinity", "NaN"], "metric": {"__name__": "up", "z": ""}}`.replace('\n', '');
  assert.deepEqual(await samplesOf(text, { chunkBytes: 10 }), [
    'up 1704067200000 7ff0000000000002',
    'up 1704067201000 7ff0000000000000',
    'up 1704067202000 fff0000000000000',
    'up 1704067203000 7ff8000000000001',
  ]);
});

const csvSpellings: readonly (readonly [string, string, TestFile?])[] = [
  ['semicolons and decimal commas', longCsv.replaceAll(',', ';').replace(';1.5;', ';1,5;')],
  ['tabs', longCsv.replaceAll(',', '\t')],
  ['a line that tells Excel the separator', `sep=;\n${longCsv.replaceAll(',', ';')}`],
  ['spaces after separators', longCsv.replaceAll(',', ', ')],
  ['all in quotes', longCsv.replace(/[^,\n]+/g, '"$&"')],
  ['a title and an empty row above', `Report of January,,,\n,,,\n# made by hand\n${longCsv}`],
  ['empty columns and rows', `${longCsv.replaceAll('\n', ',,\n')},,,,,\n,,,,,\n`],
  [
    'columns in another order',
    'instance,Metric,VALUE,Timestamp\nZürich,up,1,1704067200\nZürich,up,1.5,1704067215500\nb,up,-100,1704067200000000000',
  ],
  [
    'other times',
    longCsv
      .replace('2024-01-01T00:00:00Z', '2023-12-31 19:00:00-05:00')
      .replace('2024-01-01T00:00:15.5Z', '1704067215500000'),
  ],
  [
    'times of Berlin',
    longCsv.replaceAll('2024-01-01T00:', '2024-01-01 01:').replaceAll('Z,', ','),
    { reading: { timeZone: 'Europe/Berlin' } },
  ],
  [
    'thousands',
    'time;value;metric;instance\n1704067200;1;up;Zürich\n1704067215.5;1,500;up;Zürich\n1704067200;-100,00;up;b',
    { reading: { decimal: 'comma' } },
  ],
  [
    'semicolons and thousandths',
    `time;value;metric;instance\n1704067200;1.000;up;Zürich\n1704067215.5;1.500;up;Zürich\n1704067200;-100.0;up;b`,
  ],
  ["the printer's minus", longCsv.replace('-100', '\u2212100')],
  ['names in capitals', longCsv.replace(/^.*/, (header) => header.toUpperCase()), { reading: { letterCase: 'lower' } }],
  [
    'columns of other names',
    longCsv.replace('time,value,metric', 'when,reading,what'),
    { reading: { timeColumn: 'when', valueColumn: 'reading', metricColumn: 'What' } },
  ],
  [
    'Grafana: a table for each series',
    '"Time","up{instance=""Zürich""}"\r\n1704067200000,1\r\n1704067215500,1.5\r\n"Time","up {instance=""b""}"\r\n1704067200000,-100',
  ],
  [
    'Grafana: series to rows',
    '"Time","Metric","Value"\n1704067200000,"up{instance=""Zürich""}",1\n1704067215500,"up{instance=""Zürich""}",1.5\n' +
      '1704067200000,"{__name__=""up"", instance=""b""}",-100',
  ],
  [
    'Grafana: series to rows, with legends',
    '"Time","Metric","Value"\n1704067200000,Zürich,1\n1704067215500,Zürich,1.5\n1704067200000,b,-100',
    { labels: [['__name__', 'up']], reading: { columnLabel: 'instance' } },
  ],
  [
    'Grafana: the format Table',
    '"Time","__name__","instance","Value #A"\n1704067200000,up,Zürich,1\n1704067215500,up,Zürich,1.5\n1704067200000,up,b,-100',
  ],
  [
    'Grafana: series without a name',
    wideCsv.replace('up{', 'Value {').replace('__name__=""up"", ', ''),
    { labels: [['__name__', 'up']] },
  ],
  ['two files in one', wideCsv.replace(/(.*\n)(.*\n)/, '$1$2$1')],
  ['Grafana: for Excel', `\ufeffsep=,\r\n${wideCsv}`],
  [
    'tables whose columns differ',
    'time,value,metric,job\n1704067200,,up,b\ntime,value,metric,instance\n' + longCsv.replace(/.*\n/, ''),
  ],
  ...[undefined, 'date'].map((timeColumn): [string, string, TestFile] => [
    'a column for the date, and one for the time of day',
    longCsv.replace('time', 'date,time').replaceAll('T00', ',0').replaceAll('Z,', ','),
    { reading: { timeZone: 'UTC', timeColumn } },
  ]),
  [
    'columns called after a label',
    'Time,Zürich,b\n1704067200,1,-100\n1704067215.5,1.5,null',
    { labels: [['__name__', 'up']], reading: { columnLabel: 'instance', letterCase: 'keep' } },
  ],
];

test('CSV gives the same samples in every form that spreadsheets write', async () => {
  for (const [what, text, file] of csvSpellings)
    assert.deepEqual(await samplesOf(text, { name: 'a.csv', ...file }), expected, what);
});

test('apostrophes that protect cells from evaluation are removed', async () => {
  const text = `time,value,metric,"'=a","label:time"\n1704067200,'-Inf,up,'+1,"x;'-2"\n`;
  assert.deepEqual(await samplesOf(text, { name: 'a.csv' }), [
    'up{"=a"="+1", time="x;-2"} 1704067200000 fff0000000000000',
  ]);
});

test('spaces and apostrophes between thousands are ignored', async () => {
  const first = "1'234.5";
  const second = '1\u00a0234.5';
  const text = `time,value,metric\n1704067200,${first},a\n1704067200,${second},b\n1704067200,1234.5,c\n`;
  const samples = await samplesOf(text, { name: 'a.csv' });
  assert.deepEqual(
    samples,
    ['a', 'b', 'c'].map((name) => `${name} 1704067200000 40934a0000000000`),
  );
});

const named: TestFile = { labels: [['__name__', 'm']] };
const ofColumns: TestFile = { ...named, reading: { columnLabel: 'a' } };
const row = (time: string, value = '1'): string => `time;value;metric\n${time};${value};up`;
const refused: readonly (readonly [string | Uint8Array, RegExp, TestFile?])[] = [
  ['', /^TEXT_INVALID: file, line 1: the file is empty/],
  [Buffer.from(openMetrics, 'latin1'), /line 3: the text is not UTF-8.*--encoding=windows-1252/],
  [gzipSync(openMetrics.repeat(99)).subarray(0, 90), /the rest of the gzip file cannot be unpacked: it ends too early/],
  ['PK\u0003\u0004', /line 1: the file is compressed, but not with gzip/],
  ['up 1\n', /line 1: the sample has no time/],
  ['up 1 1704067200.0\nup one 1704067200.0\n', /line 2: the value "one" is not a number/],
  ['up 0x1F 1704067200.0\n', /line 1: the value "0x1F" is not a number/],
  ['up 1 1704067200.0\n\nup{a="b} 1 2\n', /line 3: the labels do not end/],
  ['up{a=b} 1 1704067200.0\n', /line 1: up\{a=b\} is not a series: a value in quotes is expected after "up\{a="/],
  ['up{a="1",a="2"} 1 1704067200.0\n', /line 1: a label is there twice/],
  ['up 1 3600\n', /line 1: the time 3600 is near 1970.*--time-unit=s, ms, us or ns/],
  [
    '{"metric":{"__name__":"up"},"values":[1],"timestamps":[1704067200]}',
    /line 1: the time 1704067200 looks like seconds.*--time-unit/,
  ],
  ['{"metric":{"__name__":"up"},"values":[1,2],"timestamps":[1704067200000]}', /there are 2 values, but 1 timestamps/],
  ['{"metric":{"__name__":"up"},"values":[1,\n2]}', /line 1: the line ends before its object does.*jq -c/],
  ['[{"metric":{}}]', /line 1: the object has no samples; expected a query response/],
  [
    '{"metric":{"a":"b"},"values":[1],"timestamps":[1704067200000]}',
    /a series has no metric name.*--label=__name__=METRIC/,
  ],
  ['a,b\n1,2', /line 1: no line is a header with a column "time"/, { name: 'a.csv' }],
  ['time,date,value\n', /line 1: the columns time and date can both be the time.*--time-column/, { name: 'a.csv' }],
  [
    'TIME,VALUE,METRIC,HOST\n',
    /line 1: all columns have capitals, so HOST may mean host.*--letter-case=keep or lower/,
    { name: 'a.csv' },
  ],
  ['time,CPU usage\n1,2', /line 1: the column "CPU usage" is not a series.*--column-label/, { name: 'a.csv' }],
  [row('2024-01-01 00:00:00'), /line 2: the time 2024-01-01 00:00:00 has no time zone.*--time-zone=UTC/],
  [row('01/02/2024'), /line 2: "01\/02\/2024" is not a time: expected ISO 8601/],
  [row('2024-02-30T00:00:00Z'), /line 2: there is no such time/],
  [row('1.70407E+12'), /line 2: the time 1.70407E\+12 has an exponent.*digits are lost/],
  [row('45292.5'), /line 2: the time 45292.5 is near 1970/],
  [row('1704067200', '1.234'), /line 2: the value 1.234 is ambiguous.*--decimal=point or comma/],
  [row('1704067200', 'n.a.'), /line 2: the value "n.a." is not a number/],
  [row('1704067200', '1,5;up\n1704067200;1.5'), /line 3: the value 1.5 is ambiguous/],
  [
    row('2024-03-31 02:30:00'),
    /was never shown by clocks of Europe\/Berlin/,
    { reading: { timeZone: 'Europe/Berlin' } },
  ],
  [
    row('2024-10-27 02:30:00'),
    /was shown twice by clocks of Europe\/Berlin/,
    { reading: { timeZone: 'Europe/Berlin' } },
  ],
  [row('1704067200', '#DIV/0!'), /line 2: the value "#DIV\/0!" is not a number/],
  ['time,value,metric\n1704067200,1,up,extra', /line 2: "extra" is in column 4, which has no name in the header/],
  ['time,value,metric\n1704067200,1,"up\n1704067200,1,up', /line 2: a cell begins with a quote, but no quote ends it/],
  [`up{a="${'x'.repeat(70_000)}"} 1 1704067200.0`, /the label a has 70000 bytes, more than a node stores/],
  [
    `up{${Array.from({ length: 300 }, (_, i) => `a${i}="b"`).join()}} 1 1704067200.0`,
    /a series has 301 labels, more than a node stores/,
  ],
  ['up 1 1e30\n', /line 1: there is no such time as 1e30/],
  ['up 1 12345678901234567890.5\n', /line 1: there is no such time/, { reading: { timeUnit: 's' } }],
  ...['2024-13-01T00:00:00Z', '2024-00-10T00:00:00Z', '2024-01-01T00:00:60Z', '2024-01-01T24:00:00Z'].map(
    (time) => [row(time), /line 2: there is no such time/] as const,
  ),
  [row('2024-01-01T00:00:00+25:00'), /line 2: there is no such offset as \+25:00/],
  [row('2024-01-01T00:00:00+02:75'), /line 2: there is no such offset/],
  ['up 1e999 1704067200\n', /line 1: the value "1e999" is not a number/],
  ['up 1 1704067200 down 0 1704067200\n', /line 1: "down 0 1704067200" follows the time/],
  [
    String.raw`up{a="C:\temp"} 1 1704067200000`,
    /line 1: \\t in a label is one character.*--escapes=go.*--escapes=keep/,
  ],
  [String.raw`{__name__="up", a="\xff"} 1 1704067200000`, /line 1: \\xff in a label is not valid UTF-8/],
  ['up 1 1704067200.250\nup 2 1704067215.2', /line 2: the text seems to be cut off: the last time, 1704067215.2,/],
  ['up 1 170406720', /line 1: the text seems to be cut off/],
  ['up 1 1704067200000\nup 2', /line 2: .*cut off: only the last sample has no time/, { reading: { timeMs: 1 } }],
  ['# TYPE up gauge\nup 15', /line 2: .*cut off: the last value may lack digits/, { reading: { timeMs: 1 } }],
  [openMetrics.replace('# EOF\n', ''), /line 5: the file seems to be cut off: .*# EOF/, { name: 'a.om' }],
  [longCsv.slice(0, -3), /line 4: the text seems to be cut off: the last row has 3 of 4 cells/],
  ['value,metric,time\n1,up,1704067200000\n1,up,17040672150', /line 3: the text seems to be cut off/],
  [JSON.stringify(answer, undefined, 1).slice(0, 200), /line \d\d: the file is cut off/],
  ['{"status":"error","errorType":"bad_data","error":"no"}', /line 1: the query has failed: "no"/],
  ['{"status":"success","data":["job"]}', /line 1: .* begins no series; expected a query response/],
  ['{"data":{"resultType":"scalar","result":[1704067200,"1"]}}', /the query result is a scalar/],
  ['Time,a,a\n1704067200,1,2\n', /line 1: two columns stand for "a"/, ofColumns],
  ['time,up{a="1"},up {a="1"}\n1704067200,1,2\n', /line 1: two columns stand for/],
  ['time,value,metric,a,label:a\n1704067200,1,up,x,\n', /line 1: two columns stand for "a"/],
  ['Time,a\n1704067200,1\n1704067215,1\nTime,a\n1704067200,2\n', /line 5: two columns stand for "a"/, ofColumns],
  ['Time,Value\n1704067215,1\nTime,Value\n1704067200,2\n', /line 4: two columns stand for "Value"/, named],
  ['time,Time,up\n1704067200,1704067200,1\n', /line 1: two columns stand for "time"/],
  ['time,eth0,eth1\n1704067200,1,2\n', /line 1: both the column "eth0" and --label.*--column-label/, named],
  ['Time,Value,web\n1704067200,1,2\n', /line 1: the column "web" has numbers.*--value-column.*--column-label/, named],
  ['time,value\n13:00:00,1\n', /line 1: the rows have a time of day, but no column "date"/, named],
  ['Time,up\n1704067200,1.5 GiB\n', /line 2: the value 1.5 GiB has a unit.*Formatted data/],
  ['x'.repeat(17 * 1024 * 1024), /line 1: the line has more than 16777216 characters/, { chunkBytes: 2 ** 20 }],
];

test('an unreadable file is refused with the line, and the option that decides', async () => {
  for (const [text, message, file] of refused) {
    await assert.rejects(samplesOf(text, file), { code: 'TEXT_INVALID', message }, message.source);
  }
});

test('answers of queries are read as they are saved, whole or in pieces', async () => {
  const texts = [
    JSON.stringify(answer),
    JSON.stringify(answer, undefined, 2),
    JSON.stringify(results),
    JSON.stringify([answer.data]),
    results.map((each) => JSON.stringify(each)).join('\n'),
    results.map((each) => JSON.stringify(each, undefined, 2)).join('\r\n'),
  ];
  for (const text of texts) {
    assert.deepEqual(await samplesOf(text), expected, text);
    assert.deepEqual(await samplesOf(' '.repeat(1000) + text, { chunkBytes: 7 }), expected, text);
  }
});

/** The series and the times of the samples. */
const seriesOf = async (text: string, file?: TestFile): Promise<string[]> =>
  (await samplesOf(text, file)).map((line) => line.slice(0, -17));

test('a column Value may be one of several series, and a name of a column may be any text', async () => {
  const time = '1704067200000';
  assert.deepEqual(await seriesOf(`Time,Value,"{a=""1""}"\n${time},1,2\n`, named), [`m ${time}`, `m{a="1"} ${time}`]);
  assert.deepEqual(await seriesOf(`Time,Value,"sum(up{b=""1""})"\n${time},1,2\n`, ofColumns), [
    `m{a="Value"} ${time}`,
    String.raw`m{a="sum(up{b=\"1\"})"} ${time}`,
  ]);
});

test('what is finer than a millisecond is cut off, in every notation', async () => {
  const times = [
    '1704067200.0009',
    '1704067200.001',
    '1704067200002999',
    '1704067200003999999',
    '2024-01-01T00:00:00.0049Z',
  ];
  assert.deepEqual(
    await seriesOf(`time,up\n${times.map((time) => `${time},1\n`).join('')}`),
    [0, 1, 2, 3, 4].map((ms) => `up 170406720000${ms}`),
  );
});

test('bounds of histograms and summaries get the form of Prometheus 3, and other labels stay', async () => {
  const forms = { '1': '1.0', '.50': '0.5', '-0': '0.0', '1000000': '1e+06', '0.00001': '1e-05', inf: '+Inf', x: 'x' };
  for (const [given, stored] of Object.entries(forms)) {
    const lines = [`g{le="${given}"}`, `h_bucket{le="${given}"}`, `s{le="${given}", quantile="${given}"}`];
    const text = `# TYPE h histogram\n# TYPE s summary\n# TYPE g gauge\n${lines.join(' 1\n')} 1\n`;
    assert.deepEqual(await seriesOf(text, { reading: { timeMs: 7 } }), [
      `g{le="${given}"} 7`,
      `h_bucket{le="${stored}"} 7`,
      `s{le="${given}", quantile="${stored}"} 7`,
    ]);
  }
});

test('the escapes of promtool are read in its dump, and elsewhere as the option says', async () => {
  const quoted = String.raw`"\t\x1b\u00a0\U0001f600\\t"`;
  const stored = `up{A=${JSON.stringify('\t\u001b\u00a0😀\\t')}} 1704067200000`;
  assert.deepEqual(await seriesOf(`{A=${quoted}, __name__="up"} 1 1704067200000\n`), [stored]);
  const text = `up{A=${quoted}} 1 1704067200.000\n# EOF\n`;
  assert.deepEqual(await seriesOf(text, { reading: { escapes: 'go' } }), [stored]);
  assert.deepEqual(await seriesOf(text, { reading: { escapes: 'keep' } }), [
    String.raw`up{A="\\t\\x1b\\u00a0\\U0001f600\\t"} 1704067200000`,
  ]);
});

test('what may be wrong or is left out is reported with its line', async () => {
  const dumped = '{__name__="up"} NaN 1704067200000\n{__name__="up"} {count:2, sum:3, (1,2]:2} 1704067215000\n';
  const histograms = { ...results[0], histograms: [1, 2].map((time) => [time, { count: '1', buckets: [[0]] }]) };
  const findings: readonly (readonly [string, string])[] = [
    ...Object.values(files).map((text) => [text, ''] as const),
    [openMetrics.trimEnd(), ''],
    [longCsv.trimEnd(), 'no line end 1×, line 4'],
    ['up 1 1704067200000', 'no line end 1×, line 1'],
    [openMetrics.replace('# EOF\n', '\n'), 'no EOF 1×, line 5'],
    [dumped, 'dumped NaN 1×, line 1; histogram 1×, line 2'],
    [JSON.stringify(histograms), 'histogram 2×, line 1'],
    [JSON.stringify({ ...answer, warnings: ['a node is down'] }), 'partial answer 1×, line 1'],
    ['time,up\n1704067200,1\n1704067200,1\n1704067200.0001,2\n', 'conflict 1×, line 4'],
  ];
  for (const [text, told] of findings) {
    const found = [...(await importOf(text)).findings];
    assert.equal(found.map(([what, { count, firstLine }]) => `${what} ${count}×, line ${firstLine}`).join('; '), told);
  }
});

test('a file that is cut anywhere in a line gives an error or a warning', async () => {
  for (const [name, text] of Object.entries({ ...files, 'b.json': JSON.stringify(answer) })) {
    for (let end = 1; end < text.trimEnd().length; end++) {
      if (text[end - 1] === '\n' || text[end] === '\n') continue;
      const isTold = await importOf(text.slice(0, end), { name }).then(
        ({ findings }) => findings.size > 0,
        (error: Error) => /^TEXT_INVALID: \S+, line [1-9]/.test(error.message),
      );
      assert.ok(isTold, text.slice(0, end));
    }
  }
});

test('the time is linear in the size for every kind of line, and messages are short', async () => {
  const count = 200_000;
  const names = Array.from({ length: count / 10 }, (_, i) => `a${i}`).join();
  const texts = {
    spaces: `{"metric":{"__name__":"up"},"values":["1${' '.repeat(count)}x"],"timestamps":[1704067200000]}\n`,
    labels: `up{${'a="b",'.repeat(4 * count)}} 1 1704067200\n`,
    escapes: `up{a="${'\\n'.repeat(35 * count)}"} 1 1704067200\n`,
    exemplar: `up 1 1704067200000 # {${'} '.repeat(count)}\n`,
    time: `time,up\n2024-01-01 00:00${' '.repeat(count)}x,1\n`,
    'short rows of a wide table': `time,${names}\n${'1704067200,1\n'.repeat(count / 4)}`,
    'short rows of a long table': `metric,time,value,${names}\n${'up,1704067200,1\n'.repeat(count / 4)}`,
  };
  for (const [what, text] of Object.entries(texts)) {
    const before = process.cpuUsage();
    const said = await samplesOf(text, { chunkBytes: 4096 }).then(
      () => '',
      (error: Error) => error.message,
    );
    assert.ok(process.cpuUsage(before).user < 3e6, what);
    assert.match(said, /^(?:TEXT_INVALID: file, line \d: .{1,300})?$/, what);
  }
});
