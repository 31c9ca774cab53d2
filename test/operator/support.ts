// The output of the Prometheus Operator for tests: what the real one has written, and volumes that change as those of a kubelet do.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { stringify } from 'yaml';
import { externalData } from '../support/external-data.ts';

/** It names foreign hosts, so only a test in a network of its own may scrape it. */
const recording = externalData('operator/recording');
export const withoutRecording = recording.skip;
export const recordedPath = (name: string): string => recording.path(name);
export const recorded = (name: string): string => readFileSync(recordedPath(name), 'utf8');

/** In the layout of the Operator. */
export const generatedYaml = (content: unknown): string =>
  stringify(content, { indentSeq: false, aliasDuplicateObjects: false, version: '1.1' });

export const ruleFileName = (object: string, uid = 1): string =>
  `${object}-00000000-0000-0000-0000-${String(uid).padStart(12, '0')}.yaml`;

/** Each name is a link through `..data`, which is swapped in one step. */
export function mountVolume(folder: string, files: Readonly<Record<string, string | Uint8Array>>): void {
  mkdirSync(folder, { recursive: true });
  const before = readdirSync(folder);
  const data = mkdtempSync(join(folder, '..at'));
  for (const [name, content] of Object.entries(files)) writeFileSync(join(data, name), content);
  symlinkSync(basename(data), join(folder, '..data_tmp'));
  renameSync(join(folder, '..data_tmp'), join(folder, '..data'));
  for (const name of Object.keys(files)) if (!before.includes(name)) symlinkSync(`..data/${name}`, join(folder, name));
  for (const name of before) if (name !== '..data' && !(name in files)) rmSync(join(folder, name), { recursive: true });
}

export const mountConfig = (folder: string, yaml: string): void =>
  mountVolume(join(folder, 'config'), { 'prometheus.yaml.gz': gzipSync(yaml) });

/** As the sidecar of the Operator's first pod fills them. */
export const withPlaceholdersFilled = (yaml: string): string =>
  yaml.replaceAll(/\$\(\w*SHARD\)/g, '0').replaceAll(/\$\(\w+\)/g, 'first');
