// Reads the file of `global.query_log_file`.
import { existsSync, readFileSync } from 'node:fs';
import { until } from '../fixtures/server/node.ts';

export interface Line {
  readonly [field: string]: unknown;
  readonly params: { readonly query: string };
  readonly httpRequest?: { readonly path: string };
}

export const linesOf = (path: string): Line[] =>
  existsSync(path)
    ? readFileSync(path, 'utf8')
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line) as Line)
    : [];

export async function someLines(
  path: string,
  count: number,
  isWanted: (line: Line) => unknown = () => true,
): Promise<Line[]> {
  await until(() => linesOf(path).filter(isWanted).length >= count, `${count} lines`);
  return linesOf(path).filter(isWanted);
}
