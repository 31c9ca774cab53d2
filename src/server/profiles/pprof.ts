// Profiles in the format of pprof: a protobuf message `perftools.profiles.Profile`, compressed with gzip.
import { ByteWriter } from '../../base/index.ts';
import type { ProfileCall, ProfileKind, ThreadProfile } from '../../ports/index.ts';
import { writeBytes, writeInteger } from '../../wire/index.ts';

const fields = { sampleType: 1, sample: 2, mapping: 3, location: 4, function: 5, string: 6, time: 9, duration: 10 };
const sampleTypes = { cpu: ['cpu', 'nanoseconds'], heap: ['inuse_space', 'bytes'] } as const;
const mappingId = 1;

export interface Profile {
  readonly kind: ProfileKind;
  readonly startMs: number;
  readonly durationMs: number;
  readonly threads: readonly ThreadProfile[];
}

type Field = readonly [field: number, value: number | Uint8Array];

function message(...content: readonly Field[]): Uint8Array {
  const writer = new ByteWriter(32);
  for (const [field, value] of content) {
    if (typeof value === 'number') writeInteger(writer, field, value);
    else writeBytes(writer, field, value);
  }
  return writer.view();
}

/** The entries of repeated fields may come in any order, so each string and function is written when it is first needed. */
class ProfileWriter {
  readonly target = new ByteWriter();
  readonly #strings = new Map<string, number>();
  readonly #locations = new Map<string, number>();

  constructor() {
    this.string('');
  }

  string(text: string): number {
    const known = this.#strings.get(text);
    if (known !== undefined) return known;
    writeBytes(this.target, fields.string, text);
    return this.#strings.set(text, this.#strings.size).size - 1;
  }

  add(field: number, ...content: readonly Field[]): void {
    writeBytes(this.target, field, message(...content));
  }

  /** A function has one location, with the same id. */
  #location({ name, file, line }: ProfileCall): number {
    const key = `${line} ${file} ${name}`;
    const known = this.#locations.get(key);
    if (known !== undefined) return known;
    const id = this.#locations.size + 1;
    this.#locations.set(key, id);
    // pprof adds up functions of one name.
    const shown = name === '(anonymous)' ? `(anonymous ${file.split('/').at(-1)}:${line})` : name;
    this.add(fields.function, [1, id], [2, this.string(shown)], [4, this.string(file)], [5, line]);
    this.add(fields.location, [1, id], [2, mappingId], [4, message([1, id], [2, line])]);
    return id;
  }

  /** `callers`: their locations, the nearest first. */
  addCalls(calls: readonly ProfileCall[], callers: readonly Field[], labels: readonly Field[]): void {
    for (const call of calls) {
      const stack: Field[] = [[1, this.#location(call)], ...callers];
      if (call.amount > 0) this.add(fields.sample, ...stack, [2, call.amount], ...labels);
      this.addCalls(call.calls, stack, labels);
    }
  }
}

export async function encodePprof({ kind, startMs, durationMs, threads }: Profile): Promise<Uint8Array> {
  const writer = new ProfileWriter();
  const [type, unit] = sampleTypes[kind];
  writer.add(fields.sampleType, [1, writer.string(type)], [2, writer.string(unit)]);
  // Says that functions, files and lines are known. Otherwise pprof would look for an executable with symbols.
  writer.add(fields.mapping, [1, mappingId], [5, writer.string('timbala')], [7, 1], [8, 1], [9, 1]);
  writeInteger(writer.target, fields.time, Math.round(startMs) * 1e6);
  writeInteger(writer.target, fields.duration, Math.round(durationMs) * 1e6);
  const label = (name: string, value: string): Field => [
    3,
    message([1, writer.string(name)], [2, writer.string(value)]),
  ];
  for (const { role, number, calls } of threads) {
    writer.addCalls(calls, [], [label('thread', role), label('number', String(number))]);
  }
  const compressed = new Blob([writer.target.view()]).stream().pipeThrough(new CompressionStream('gzip'));
  return new Uint8Array(await new Response(compressed).arrayBuffer());
}
