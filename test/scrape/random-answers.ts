// Random answers of an exporter, in all three formats: series that come and go, odd names and numbers, own times, exemplars, histograms,
// and damage.
import { ByteWriter, type SeededRandom } from '../../src/base/index.ts';
import { protocolTypes } from '../../src/scrape/settings/index.ts';
import { writeBytes, writeDouble, writeInteger, writeZigzag } from '../../src/wire/field-writer.ts';
import { isClassicMetricName } from '../../src/wire/index.ts';

export const pick = <Item>(random: SeededRandom, items: readonly Item[]): Item =>
  items[random.below(items.length)] as Item;

export const contentTypes = {
  text: protocolTypes['PrometheusText0.0.4'],
  openmetrics: protocolTypes['OpenMetricsText1.0.0'],
  protobuf: protocolTypes.PrometheusProto,
};
export type AnswerFormat = keyof typeof contentTypes;

type Pairs = readonly (readonly [string, string])[];
const familyTypes = ['counter', 'gauge', 'summary', 'untyped', 'histogram'] as const;

interface Family {
  readonly name: string;
  readonly type: (typeof familyTypes)[number];
  readonly help: string;
  readonly series: readonly Pairs[];
}

const labelNames = ['a', 'b', 'zone', 'job', 'instance', 'exported_job', 'Upper'];
const labelValues = ['', '1', 'x', 'eu-1', 'two words', 'Straße', 'q"uo\\te', 'line\nbreak', '} 1', '日本'];
const oddNumbers = [
  'NaN',
  '+Inf',
  '-inf',
  'Infinity',
  '-0',
  '+3',
  '.5',
  '5.',
  '1E3',
  '4.9e-324',
  '1e-400',
  '9007199254740993',
  '1e23',
  '007',
];
const bounds = [0.00001, 0.5, 1, 2_500_000];

export function randomNumber(random: SeededRandom): string {
  const size = random.float() * 10 ** (random.below(50) - 25);
  return pick(random, [
    String(random.below(1000)),
    String(size),
    (-size).toExponential(random.below(20)),
    size.toFixed(3),
    pick(random, oddNumbers),
  ]);
}

const quoted = (text: string): string => JSON.stringify(text);

function message(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  write(writer);
  return writer.view();
}

function writePairs(writer: ByteWriter, pairs: Pairs): void {
  for (const pair of pairs)
    writeBytes(
      writer,
      1,
      message((inner) => pair.forEach((text, at) => writeBytes(inner, at + 1, text))),
    );
}

export class RandomExporter {
  readonly format: AnswerFormat;
  readonly hasTimes: boolean;
  readonly #random: SeededRandom;
  readonly #families: readonly Family[];
  #timeMs: number;

  /** All names begin with `prefix`. Own times begin at `startMs`. */
  constructor(
    random: SeededRandom,
    prefix: string,
    startMs: number,
    format = pick(random, ['text', 'openmetrics', 'protobuf'] as const),
  ) {
    const isDotted = random.below(4) === 0;
    const names = isDotted ? [...labelNames, 'with.dot'] : labelNames;
    this.#random = random;
    this.#timeMs = startMs;
    this.format = format;
    this.hasTimes = random.below(5) === 0;
    this.#families = Array.from({ length: 2 + random.below(4) }, (_, index) => ({
      name: `${prefix}_${isDotted && index === 0 ? 'dot.' : ''}m${index}_bytes`,
      type: pick(random, familyTypes),
      help: pick(random, ['Plain.', String.raw`With \\ and \n and \".`, ' Größe ']),
      series: Array.from({ length: 1 + random.below(4) }, (_, id): Pairs => [
        ...names.filter(() => random.below(4) === 0).map((name) => [name, pick(random, labelValues)] as const),
        ...(id === 0 ? [] : [['id', String(id)] as const]),
      ]),
    }));
  }

  next(): Buffer {
    this.#timeMs += 125;
    const families = this.#families.map((family) => {
      const series = family.series.filter(() => this.#random.below(6) > 0);
      return { ...family, series: this.#random.below(8) === 0 ? series.reverse() : series };
    });
    if (this.format === 'protobuf') return Buffer.concat(families.map((family) => this.#protobufOf(family)));
    return Buffer.from(
      [...families.flatMap((family) => this.#linesOf(family)), this.format === 'text' ? '' : '# EOF\n'].join('\n'),
    );
  }

  #cumulativeCounts(): number[] {
    let count = 0;
    return [...bounds, Infinity].map(() => (count += this.#random.below(5)));
  }

  /** It stays for a few answers. */
  get #exemplar(): { readonly id: string; readonly timeMs: number } {
    return { id: String(Math.floor(this.#timeMs / 500) % 1000), timeMs: this.#timeMs - (this.#timeMs % 500) };
  }

  #linesOf({ name, type, help, series }: Family): string[] {
    const random = this.#random;
    const isText = this.format === 'text';
    const nameText = (text: string): string => (isClassicMetricName(text) ? text : quoted(text));
    const line = (suffix: string, pairs: Pairs, value: string | number | undefined, hasExemplar = false): string => {
      const blank = isText && pairs.length === 2 ? ' \t' : '';
      const inner = pairs.map(([label, text]) => `${nameText(label)}${blank}=${quoted(text)}`);
      const head = isClassicMetricName(name)
        ? name + suffix + (pairs.length > 0 ? `${blank}{${inner.join()}}` : '')
        : `{${[quoted(name + suffix), ...inner].join()}}`;
      const time = this.hasTimes ? ` ${isText ? this.#timeMs : this.#timeMs / 1000}` : '';
      const { id, timeMs } = this.#exemplar;
      return `${head}${blank} ${value}${time}${hasExemplar && !isText ? ` # {trace="${id}"} 0.5 ${timeMs / 1000}` : ''}`;
    };
    const linesOf = (pairs: Pairs): string[] => {
      const counts = this.#cumulativeCounts();
      const totals = [line('_sum', pairs, random.below(99) / 8), line('_count', pairs, counts.at(-1))];
      if (type === 'histogram')
        return [
          ...counts.map((count, at) =>
            line('_bucket', [...pairs, ['le', String(bounds[at] ?? '+Inf')]], count, at === 1),
          ),
          ...totals,
        ];
      if (type === 'summary')
        return [
          ...['0', '0.50', '1'].map((rank) => line('', [...pairs, ['quantile', rank]], randomNumber(random))),
          ...totals,
        ];
      const count = random.below(20) === 0 && !this.hasTimes ? 2 : 1;
      return Array.from({ length: count }, () =>
        line(type === 'counter' ? '_total' : '', pairs, randomNumber(random), type === 'counter'),
      );
    };
    return [
      `# HELP ${nameText(name)} ${help}`,
      `# TYPE ${nameText(name)} ${type === 'untyped' && !isText ? 'unknown' : type}`,
      isText ? pick(random, ['', '#', '# A comment']) : `# UNIT ${nameText(name)} bytes`,
      ...series.flatMap(linesOf),
    ];
  }

  #protobufOf({ name, type, help, series }: Family): Uint8Array {
    const typeValue = familyTypes.indexOf(type);
    const metricOf = (pairs: Pairs): Uint8Array =>
      message((metric) => {
        writePairs(metric, pairs);
        writeBytes(
          metric,
          [3, 2, 4, 5, 7][typeValue] ?? 0,
          message((content) => this.#writeContent(content, type, help === 'Plain.', pairs === series[0])),
        );
        if (this.hasTimes) writeInteger(metric, 6, this.#timeMs);
      });
    const family = message((writer) => {
      writeBytes(writer, 1, name);
      writeBytes(writer, 2, help);
      writeInteger(writer, 3, typeValue);
      for (const pairs of series) writeBytes(writer, 4, metricOf(pairs));
    });
    // Without the tag, this is the message after its length.
    return message((writer) => writeBytes(writer, 1, family)).subarray(1);
  }

  #writeContent(writer: ByteWriter, type: Family['type'], isOnlyClassic: boolean, isFirst: boolean): void {
    const random = this.#random;
    const value = Number(randomNumber(random)) || 0;
    const exemplar = message((inner) => {
      const { id, timeMs } = this.#exemplar;
      writePairs(inner, [['trace', id]]);
      writeDouble(inner, 2, 0.5);
      writeBytes(
        inner,
        3,
        message((time) =>
          [Math.floor(timeMs / 1000), (timeMs % 1000) * 1e6].forEach((part, at) => writeInteger(time, at + 1, part)),
        ),
      );
    });
    if (type !== 'summary' && type !== 'histogram') {
      writeDouble(writer, 1, value);
      if (type === 'counter') writeBytes(writer, 2, exemplar);
      return;
    }
    const counts = this.#cumulativeCounts();
    writeInteger(writer, 1, counts.at(-1) ?? 0);
    writeDouble(writer, 2, value);
    for (const [at, bound] of bounds.entries()) {
      const write = (inner: ByteWriter): void => {
        if (type === 'summary') return [bound, value].forEach((part, field) => writeDouble(inner, field + 1, part));
        writeInteger(inner, 1, counts[at] ?? 0);
        writeDouble(inner, 2, bound);
        // Of the native histograms of a family, Prometheus keeps these exemplars only for the first.
        if (at === 1 && (isOnlyClassic || isFirst)) writeBytes(inner, 3, exemplar);
      };
      writeBytes(writer, 3, message(write));
    }
    if (type === 'summary' || isOnlyClassic) return;
    const [zeroCount = 0, ...inBuckets] = counts.map((count, at) => count - (counts[at - 1] ?? 0));
    writeZigzag(writer, 5, random.below(10) - 1);
    writeDouble(writer, 6, 1e-9);
    writeInteger(writer, 7, zeroCount);
    for (const [field, side] of [
      [9, inBuckets.slice(0, 1)],
      [12, inBuckets.slice(1)],
    ] as const) {
      const span = (inner: ByteWriter): void => {
        writeZigzag(inner, 1, random.below(9) - 4);
        writeInteger(inner, 2, side.length);
      };
      writeBytes(writer, field, message(span));
      for (const [at, count] of side.entries()) writeZigzag(writer, field + 1, count - (side[at - 1] ?? 0));
    }
  }
}

/** Cuts the answer, or takes a byte out, or puts one in. */
export function damaged(random: SeededRandom, answer: Buffer, at = random.below(answer.length)): Buffer {
  const added = Buffer.from(pick(random, [...'{}",=\\# \t\n\r_x-.e9\xff']), 'latin1');
  const rest = pick(random, [
    [],
    [answer.subarray(at + 1)],
    [added, answer.subarray(at)],
    [added, answer.subarray(at + 1)],
  ]);
  return Buffer.concat([answer.subarray(0, at), ...rest]);
}
