import assert from 'node:assert/strict';
import { test } from 'node:test';
import { optionNames, options } from '../server/index.ts';
import { parseArguments } from './arguments.ts';

test('options come from the command line, with = or a space, before the environment', () => {
  const command = parseArguments(['--retention', '5y', '--zone=a=b'], {
    TIMBALA_RETENTION: '1y',
    TIMBALA_DATA_DIRECTORY: '/d',
  });
  assert.deepEqual(command, {
    kind: 'serve',
    given: { retention: '5y', zone: 'a=b', 'data-directory': '/d' },
    variableOptions: ['data-directory'],
    doubtfulVariables: [],
  });
});

test('an unknown option is refused with the most similar name', () => {
  assert.throws(() => parseArguments(['--retenton=1y'], {}), /OPTION_UNKNOWN: --retenton; did you mean --retention\?/);
  assert.throws(() => parseArguments(['--data-dir', 'x'], {}), /did you mean --data-directory\?/);
  assert.throws(() => parseArguments(['--hlep'], {}), /did you mean --help\?/);
});

test('commands, actions and options get a guess only if a name is near', () => {
  const guesses = {
    bakup: 'backup',
    status: 'cluster status',
    'help improt': 'import',
    'cluster may-stpo --wait=1m': 'may-stop',
    'rules chekc a': 'check',
    'backup lsit --from=a': 'list',
    'bucket remov a': 'remove',
    'lost giveup': 'give-up',
    'export --ouput=a': '--output',
    '--colour=red': undefined,
    '--home=a': undefined,
    '--http=a': undefined,
    dump: undefined,
    'cluster stop': undefined,
    'bucket remove': undefined,
    'export --colour': undefined,
  };
  for (const [line, guess] of Object.entries(guesses)) {
    const hasGuess = ({ message }: Error): boolean => /did you mean (.*?)\?/.exec(message)?.[1] === guess;
    assert.throws(() => parseArguments(line.split(' '), {}), hasGuess, line);
  }
  assert.throws(() => parseArguments(['--zone=a', 'backup'], {}), /the command must come first/);
});

test('every switch takes the usual words for on and off, and is on without a value', () => {
  for (const name of optionNames.filter((each) => options[each].placeholder === 'on|off')) {
    const { schema } = options[name];
    for (const word of ['on', 'True', 'yes', '1']) assert.equal(schema.parse(word), true);
    for (const word of ['off', 'FALSE', 'no', '0']) assert.equal(schema.parse(word), false);
    assert.throws(() => schema.parse('maybe'), /expected on or off/);
    assert.partialDeepStrictEqual(parseArguments([`--${name}`, '--zone=a'], {}), {
      given: { [name]: 'on', zone: 'a' },
    });
    assert.partialDeepStrictEqual(parseArguments([`--${name}`, 'off'], {}), { given: { [name]: 'off' } });
  }
});

test('an option without a value and a bare argument are refused', () => {
  assert.throws(() => parseArguments(['--zone'], {}), /OPTION_INCOMPLETE: --zone needs a value: --zone=NAME/);
  assert.throws(() => parseArguments(['serve'], {}), /ARGUMENT_UNEXPECTED: serve/);
});

test('variables that look like misspelt options are reported, others with the prefix are not', () => {
  const command = parseArguments([], { TIMBALA_RETENTON: '1y', TIMBALA_SERVICE_HOST: '10.0.0.1', PATH: '' });
  assert.deepEqual(command.kind === 'serve' && command.doubtfulVariables, ['TIMBALA_RETENTON']);
});

test('cluster commands have an action, the name of a member, and the address of a node', () => {
  const parse = (text: string) => parseArguments(text.split(' '), {});
  assert.deepEqual(parse('cluster status'), {
    kind: 'cluster',
    action: 'status',
    node: '',
    httpAddress: 'localhost:9080',
    isForced: false,
  });
  assert.deepEqual(parse('cluster remove a:7946 --http-addr b:9080'), {
    kind: 'cluster',
    action: 'remove',
    node: 'a:7946',
    httpAddress: 'b:9080',
    isForced: false,
  });
  const forced = parse('cluster decommission --force --http-addr=b:1');
  assert.deepEqual(
    [forced.kind === 'cluster' && forced.isForced, forced.kind === 'cluster' && forced.httpAddress],
    [true, 'b:1'],
  );
  assert.partialDeepStrictEqual(parse('cluster may-stop --wait 10m'), { action: 'may-stop', waitMs: 600_000 });
  assert.throws(() => parse('cluster may-stop --wait=10'), /COMMAND_INVALID: --wait=10; expected a time such as/);
  assert.equal(parse('cluster --help').kind, 'help');
  const wrong = [
    'cluster',
    'cluster stop',
    'cluster remove',
    'cluster status a',
    'cluster status --wait=1m',
    'cluster remove a --force',
    'cluster remove --frce',
  ];
  for (const text of wrong) assert.throws(() => parse(text), /COMMAND_INVALID: .*timbala cluster status\|/, text);
});

test('--help and --version work at any position', () => {
  assert.equal(parseArguments(['--zone=a', '-h'], {}).kind, 'help');
  assert.equal(parseArguments(['--version'], {}).kind, 'version');
});

function helpOf(line: string): string {
  const command = parseArguments(line.split(' '), {});
  assert.ok(command.kind === 'help', line);
  return command.text;
}

test('each command and each action has a help of its own, however one asks for it', () => {
  const actions = ['status', 'may-stop', 'decommission', 'recommission', 'remove'].map((action) => `cluster ${action}`);
  for (const name of [
    'import',
    'export',
    'cluster',
    'backup',
    'backup verify',
    'restore',
    'sync',
    'compare',
    ...actions,
  ]) {
    const text = helpOf(`help ${name}`);
    assert.ok(text.startsWith(`Usage: timbala ${name} `) && !text.includes('--gossip-bind-addr'), text);
    for (const line of [`${name} --help`, `${name} -h`, `--help ${name}`]) assert.equal(helpOf(line), text, line);
  }
  assert.match(helpOf('cluster may-stop --http-addr=a:1 --help'), /--wait=TIME/);
  assert.match(helpOf('help decommission'), /--force/);
  assert.doesNotMatch(helpOf('cluster help status'), /--wait|--force/);
  assert.equal(helpOf('help'), helpOf('--help'));
  assert.throws(
    () => helpOf('help dump'),
    /COMMAND_INVALID: help dump; the commands are cluster, key, token, rules, config/,
  );
});

test('the help of a node begins with the few options that most people need, and the commands', () => {
  const [beginning = ''] = helpOf('help').split('\nCommands\n');
  assert.deepEqual(beginning.match(/(?<=^ {2}--)[\w-]+/gm), [
    'data-directory',
    'http-bind-addr',
    'key-file',
    'allow-anonymous',
    'web-config-file',
    'config-file',
    'scrape',
    'peers',
    'retention',
  ]);
});

test('the help lists every option', () => {
  const text = helpOf('--help');
  for (const name of optionNames) assert.match(text, new RegExp(`--${name}=`));
});

test('an import has a directory or a file, and external labels', () => {
  const command = parseArguments(['import', 'data', '--label=a=b=c', '--label', 'd=', '--only=x=y', '--dry-run'], {
    TIMBALA_HTTP_ADDR: 'https://node:9080',
  });
  assert.equal(command.kind, 'import');
  const { reading, ...rest } = command as Extract<typeof command, { kind: 'import' }>;
  assert.deepEqual(rest, {
    kind: 'import',
    kinds: { counter: [], gauge: [] },
    path: 'data',
    bucket: undefined,
    httpAddress: 'https://node:9080',
    tenant: undefined,
    labels: [
      ['a', 'b=c'],
      ['d', ''],
    ],
    only: [['x', 'y']],
    range: { startMs: -Infinity, endMs: Infinity },
    normalizesBounds: false,
    receiptPath: undefined,
    isDryRun: true,
  });
  assert.ok(Object.values(reading).every((option) => option === undefined));
  const text = parseArguments(['import', '-', '--format', 'CSV', '--time-unit=ms'], {});
  assert.ok(
    text.kind === 'import' && text.path === '-' && text.reading.format === 'csv' && text.reading.timeUnit === 'ms',
  );
  for (const wrong of [
    [],
    ['a', 'b'],
    ['a', '--labels=x=y'],
    ['a', '--label=x'],
    ['a', '--label'],
    ['a', '--format=x'],
  ]) {
    assert.throws(() => parseArguments(['import', ...wrong], {}), { code: 'COMMAND_INVALID' }, wrong.join(' '));
  }
});

test('an export has selectors, and the name of its file may select the format', () => {
  const command = parseArguments(
    ['export', 'up', '--output=a/b.CSV.gz', '--start=2024-01-01', '--end', '1704070800'],
    {},
  );
  assert.deepEqual(command, {
    kind: 'export',
    selectors: ['up'],
    format: 'csv',
    output: 'a/b.CSV.gz',
    range: { startMs: 1704067200000, endMs: 1704070800000 },
    httpAddress: 'localhost:9080',
    tenant: undefined,
    isPartial: false,
  });
  assert.throws(() => parseArguments(['export', 'up'], {}), { code: 'COMMAND_INVALID' });
  const help = parseArguments(['export', '--help'], {});
  assert.ok(help.kind === 'help' && /--start=TIME/.test(help.text));
});

test('each command with a time range refuses one that ends before it starts', () => {
  const commands = [
    'export --format=jsonl',
    'import blocks',
    'delete up',
    'forward central up --config-file=prometheus.yml',
    'rules backfill rules.yml',
    'restore --from=backups',
    'compare --prometheus=localhost:9090 localhost:9080',
  ];
  for (const command of commands) {
    const words = [...command.split(' '), '--start=2024-02-01', '--end=2024-01-01'];
    assert.throws(() => parseArguments(words, {}), /--end is before --start/, command);
  }
});

test('the former name of the key stops the start, so that no cluster runs without its key', () => {
  for (const words of [['--gossip-key-file=k'], ['-gossip-key-file', 'k'], ['--key-file=k', '--gossip-key-file=k']])
    assert.throws(
      () => parseArguments(words, {}),
      /OPTION_UNKNOWN: --gossip-key-file is gone; rename it to --key-file/,
    );
  assert.throws(() => parseArguments([], { TIMBALA_GOSSIP_KEY_FILE: 'k' }), /TIMBALA_KEY_FILE \(--key-file\)/);
  assert.equal(parseArguments([], { TIMBALA_GOSSIP_KEY_FILE: '' }).kind, 'serve');
});
