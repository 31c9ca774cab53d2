// What the tests of rules need from outside: promtool, and a place for files of their own.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after } from 'node:test';
import type { ShownGroup } from '../../src/api/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { findPrometheus, findProgram } from '../support/servers.ts';

/** Debian's is too old. */
const promtoolPath = findProgram(join(dirname(findPrometheus(3, false)?.path ?? '/none/none'), 'promtool'));
export const withoutPromtool = !promtoolPath && 'SKIPPED, NOT PROVED: no promtool beside a Prometheus 3 on PATH';

export function promtool(...words: string[]): Promise<{ readonly isSuccess: boolean; readonly output: string }> {
  return new Promise((resolve) => {
    execFile(promtoolPath ?? '', words, { maxBuffer: 2 ** 28 }, (error, out, err) =>
      resolve({ isSuccess: !error, output: out + err }),
    );
  });
}

/** A directory that is removed after the tests of this file. */
export class Scratch {
  readonly directory = temporaryDirectory('rules');

  constructor() {
    after(() => removeDirectory(this.directory));
  }

  /** Returns the path. Other content than a text is written as JSON, which is YAML too. */
  write(name: string, content: unknown): string {
    const path = join(this.directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content, undefined, 1));
    return path;
  }
}

/** A group that is evaluated each second, for the present. */
export const quickGroup = (rules: readonly object[], name = 'g'): object => ({
  name,
  interval: '1s',
  query_offset: '0s',
  rules,
});

export async function groupsAt(url: string, parameters = {}): Promise<ShownGroup[]> {
  const { data, error } = await new PrometheusApi(url).get<{ groups: ShownGroup[] }>('rules', parameters);
  return data?.groups ?? assert.fail(error);
}

export async function valuesAt(url: string, query: string): Promise<number[]> {
  const { data, error } = await new PrometheusApi(url).query({ query, timeMs: Date.now() });
  return data?.resultType === 'vector' ? data.result.map(({ value }) => Number(value[1])) : assert.fail(error);
}
