// The parameters of /api/v1/export, which are those of VictoriaMetrics.
import { allTimes, ofEachServer } from '../export/index.ts';
import { Matcher, SelectorBudget } from '../model/index.ts';
import type { ApiCall, QueryContext } from './call.ts';
import { ApiError, invalidParameter } from './errors.ts';
import { type ExportCursor, parseCursor } from './export-cursor.ts';
import { badGoBoolean } from './parameters.ts';

/** Such a line has less than the 10 MB that VictoriaMetrics accepts. */
const rowsPerLineMax = 100_000;
/** A larger number of seconds is taken for a smaller unit, because its nanoseconds would exceed 63 bits. */
const secondsMax = 9_223_372_036;
const dateTime = /^(\d{4}(?:-\d\d(?:-\d\d(?:T\d\d(?::\d\d(?::\d\d)?)?)?)?)?)(Z|[+-]\d\d:\d\d)?$/;
const firstOfYear = '0000-01-01T00:00:00';

export interface ExportOrder {
  /** The selectors select each server of a pair on its own. */
  readonly selectors: readonly (readonly Matcher[])[];
  readonly cursor: ExportCursor;
  readonly rowsPerLine: number;
  readonly skipsHistograms: boolean;
}

type TimeParsers = Pick<QueryContext['numbers'], 'parseTimestampMs' | 'parseDurationParameter'>;

/**
 * Accepts a Unix time in any unit from seconds to nanoseconds, RFC 3339 or its beginning in UTC, and a time ago such as `now-1h`, `-1h` or
 * `1h`. Throws if it is none of these.
 */
export function exportTimeMs(text: string, nowMs: number, parsers: TimeParsers): number {
  if (text === 'now') return nowMs;
  const [, ago, bareAgo] = /^(?:(?:now)?-([\d.]+|\d\w*[a-z])|(\d\w*[a-z]))$/.exec(text) ?? [];
  if (ago ?? bareAgo) return nowMs - parsers.parseDurationParameter(ago ?? bareAgo ?? '');
  const [, date, zone = 'Z'] = dateTime.exec(text) ?? [];
  if (date) return parsers.parseTimestampMs(date + firstOfYear.slice(date.length) + zone);
  const unitsPerMs = [1, 1000, 1_000_000].findLast((count) => Number(text) > count * secondsMax);
  return unitsPerMs ? Math.round(Number(text) / unitsPerMs) : parsers.parseTimestampMs(text);
}

/** Throws ApiError. */
export function exportOrderOf({ parse, numbers }: QueryContext, { parameters, nowMs }: ApiCall): ExportOrder {
  parameters.checkForm();
  const format = parameters.get('format');
  if (format !== '' && format !== 'json')
    throw invalidParameter('format', 'this route writes only JSON lines; timbala export has further formats');
  const texts = [...parameters.all('match[]'), ...parameters.all('match')];
  if (texts.length === 0) throw new ApiError('bad_data', 'no match[] parameter provided');
  const parsed = <Value>(name: string, read: () => Value): Value => {
    try {
      return read();
    } catch (error) {
      throw invalidParameter(name, error);
    }
  };
  const timeOf = (name: string, fallbackMs: number): number => {
    const text = parameters.get(name);
    const timeMs = text === '' ? fallbackMs : parsed(name, () => exportTimeMs(text, nowMs, numbers));
    return Math.floor(Math.max(allTimes.startMs, Math.min(allTimes.endMs, timeMs)));
  };
  const rangeOf = (): ExportCursor => {
    const range = { startMs: timeOf('start', -Infinity), endMs: timeOf('end', nowMs) };
    if (parameters.get('end') !== '' && range.endMs < range.startMs)
      throw invalidParameter('end', 'end timestamp must not be before start time');
    return range;
  };
  const budget = new SelectorBudget('query');
  const anyServer = new Matcher(ofEachServer.name, ofEachServer.operator, ofEachServer.value);
  const cursor = parameters.get('cursor');
  const rowsPerLine = parameters.integer('max_rows_per_line', 0, 'max_rows_per_line must be an integer');
  return {
    selectors: texts.map((text) => [...parsed('match[]', () => parse.parseSelector(text, budget)), anyServer]),
    cursor: cursor ? parseCursor(cursor) : rangeOf(),
    rowsPerLine: rowsPerLine > 0 ? Math.min(rowsPerLine, rowsPerLineMax) : rowsPerLineMax,
    skipsHistograms: parameters.boolean('skip_histograms', false, (text) =>
      invalidParameter('skip_histograms', badGoBoolean(text)),
    ),
  };
}
