// Go's time.Time and time.Duration in templates. Both count nanoseconds, and times are in UTC.
import { type GoFunction, goFunction, type GoObject, type GoValue } from './values.ts';

const msNs = 10n ** 6n;
const secondNs = 10n ** 9n;
const minuteNs = 60n * 10n ** 9n;
const hourNs = 3600n * 10n ** 9n;
const months = 'January February March April May June July August September October November December'.split(' ');
const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');

const floored = (count: bigint, unit: bigint): bigint => (count - (((count % unit) + unit) % unit)) / unit;
const int64 = (plain: bigint): GoObject => ({ type: 'int64', plain });
const getters = (values: Readonly<Record<string, () => GoValue>>): [string, GoFunction][] =>
  Object.entries(values).map(([name, get]) => [name, goFunction('', get)]);

/** `count` in a unit that is a power of ten, without zeros at the end. */
function inUnit(count: bigint, unit: bigint): string {
  return `${count / unit}.${String(unit + (count % unit)).slice(1)}`.replace(/\.?0*$/, '');
}

function durationText(ns: bigint): string {
  if (ns <= 0n) return ns === 0n ? '0s' : `-${durationText(-ns)}`;
  if (ns < 1000n) return `${ns}ns`;
  if (ns < secondNs) return ns < msNs ? `${inUnit(ns, 1000n)}µs` : `${inUnit(ns, msNs)}ms`;
  const larger = `${ns >= hourNs ? `${ns / hourNs}h` : ''}${ns >= minuteNs ? `${(ns % hourNs) / minuteNs}m` : ''}`;
  return `${larger}${inUnit(ns % minuteNs, secondNs)}s`;
}

export function goDuration(ns: bigint, type = 'time.Duration'): GoObject {
  const share = (unit: bigint): number => Number(ns / unit) + Number(ns % unit) / Number(unit);
  const toMultiple = (half: bigint): GoFunction =>
    goFunction<[GoObject]>('time.Duration', ([{ plain }]) => {
      const unit = BigInt(plain ?? 0n);
      return goDuration(unit > 0n ? ((2n * ns + half * (ns < 0n ? -unit : unit)) / (2n * unit)) * unit : ns);
    });
  const methods = new Map([
    ...getters({
      Hours: () => share(hourNs),
      Minutes: () => share(minuteNs),
      Seconds: () => share(secondNs),
      Milliseconds: () => int64(ns / msNs),
      Microseconds: () => int64(ns / 1000n),
      Nanoseconds: () => int64(ns),
      Abs: () => goDuration(ns < 0n ? -ns : ns),
      String: () => durationText(ns),
    }),
    ['Truncate', toMultiple(0n)],
    ['Round', toMultiple(1n)],
  ]);
  return { type, plain: ns, text: () => durationText(ns), methods };
}

const dateOf = (ns: bigint): Date => new Date(Number(floored(ns, msNs)));
const dayOfYear = (date: Date): number => Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear())) / 864e5) + 1;
const layoutParts =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|_(?=2006)|2006|002|__2|_2|0[1-6]|15|[1-5]|PM|pm|[-Z]07(?::?00){0,2}|[.,](?:0+|9+)(?!\d)/g;

/** A layout of Go shows how the time Mon Jan 2 15:04:05 MST 2006 would be written. */
function formatTime(ns: bigint, layout: string): string {
  const date = dateOf(ns);
  const year = date.getUTCFullYear();
  const month = date.getUTCMonth();
  const day = date.getUTCDate();
  const hour = date.getUTCHours();
  const numbers = [month + 1, day, hour % 12 || 12, date.getUTCMinutes(), date.getUTCSeconds(), year % 100];
  const pad = (number: number | undefined, width: number, filler = '0'): string =>
    String(number).padStart(width, filler);
  const monthName = months[month] ?? '';
  const weekday = weekdays[date.getUTCDay()] ?? '';
  const named: Readonly<Record<string, string>> = {
    January: monthName,
    Jan: monthName.slice(0, 3),
    Monday: weekday,
    Mon: weekday.slice(0, 3),
    MST: 'UTC',
    _: '_',
    2006: pad(year, 4),
    '002': pad(dayOfYear(date), 3),
    __2: pad(dayOfYear(date), 3, ' '),
    _2: pad(day, 2, ' '),
    15: pad(hour, 2),
    PM: hour < 12 ? 'AM' : 'PM',
    pm: hour < 12 ? 'am' : 'pm',
  };
  const fraction = pad(Number(ns - floored(ns, secondNs) * secondNs), 9);
  return layout.replaceAll(layoutParts, (part) => {
    if (part.startsWith('Z')) return 'Z';
    if (part.startsWith('-')) return part.replace('-07', '+00');
    if (!/^[.,]/.test(part)) return named[part] ?? pad(numbers[Number(part) - 1], part.length);
    const text = part[0] + fraction.slice(0, part.length - 1);
    return part[1] === '9' ? text.replace(/[.,]?0*$/, '') : text;
  });
}

interface GoTime extends GoObject {
  readonly ns: bigint;
}

export function goTime(ns: bigint, type = 'time.Time'): GoTime {
  const date = dateOf(ns);
  const text = (): string => formatTime(ns, '2006-01-02 15:04:05.999999999 -0700 MST');
  const withTime = (result: (otherNs: bigint) => GoValue): GoFunction =>
    goFunction<[GoTime]>('time.Time', ([other]) => result(other.ns));
  const withDuration = (result: (durationNs: bigint) => bigint): GoFunction =>
    goFunction<[GoObject]>('time.Duration', ([{ plain }]) => goTime(result(BigInt(plain ?? 0n))));
  const named = (name: string, number: number, label = ''): GoObject => ({
    type: name,
    plain: BigInt(number),
    text: () => label,
    methods: new Map(getters({ String: () => label })),
  });
  const methods = new Map([
    ...getters({
      Unix: () => int64(floored(ns, secondNs)),
      UnixMilli: () => int64(floored(ns, msNs)),
      UnixMicro: () => int64(floored(ns, 1000n)),
      UnixNano: () => int64(ns),
      Year: () => BigInt(date.getUTCFullYear()),
      Month: () => named('time.Month', date.getUTCMonth() + 1, months[date.getUTCMonth()]),
      Day: () => BigInt(date.getUTCDate()),
      YearDay: () => BigInt(dayOfYear(date)),
      Weekday: () => named('time.Weekday', date.getUTCDay(), weekdays[date.getUTCDay()]),
      Hour: () => BigInt(date.getUTCHours()),
      Minute: () => BigInt(date.getUTCMinutes()),
      Second: () => BigInt(date.getUTCSeconds()),
      UTC: () => goTime(ns),
      Local: () => goTime(ns),
      String: text,
    }),
    ['Format', goFunction<[string]>('string', ([layout]) => formatTime(ns, layout))],
    ['Add', withDuration((durationNs) => ns + durationNs)],
    ['Truncate', withDuration((unitNs) => (unitNs > 0n ? floored(ns, unitNs) * unitNs : ns))],
    ['Sub', withTime((otherNs) => goDuration(ns - otherNs))],
    ['Before', withTime((otherNs) => ns < otherNs)],
    ['After', withTime((otherNs) => ns > otherNs)],
    ['Equal', withTime((otherNs) => ns === otherNs)],
  ]);
  return { type, text, methods, ns };
}
