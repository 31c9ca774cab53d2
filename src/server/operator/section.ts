// `timbala.prometheus_operator`: the folder into which the output of the Prometheus Operator is mounted, and the further folders that its
// jobs may read. Nothing in them is read here, so they can never refuse the node's own file.
import { join, resolve, sep } from 'node:path';
import { beside } from '../../base/index.ts';
import { anyText, filledText, list } from '../../documents/yaml/index.ts';
import type { Confinement } from '../../targets/index.ts';
import type { FileSection } from '../common/feature.ts';

const timbala = {
  prometheus_operator: filledText.nullish(),
  prometheus_operator_directories: list(anyText.regex(/^\//, 'expected an absolute path such as /etc/prom-certs')),
};

export const operatorSection: FileSection<Confinement | undefined> = {
  keys: { top: {}, global: {}, timbala },
  read({ file, own, path }) {
    const given = own('prometheus_operator', timbala.prometheus_operator);
    const directories = own('prometheus_operator_directories', timbala.prometheus_operator_directories);
    if (!given) return undefined;
    const folder = beside(path, given);
    const furtherFolders = directories.map((each) => resolve(each));
    for (const secret of [resolve(path), resolve(folder, 'config/prometheus.yaml.gz'), '/proc/self/environ']) {
      const index = furtherFolders.findIndex((each) => secret.startsWith(join(each, sep)));
      if (index < 0) continue;
      throw file.mistake(
        ['timbala', 'prometheus_operator_directories', `${index}`],
        `anyone who can create a monitor could read ${secret}; name a directory that has only files for monitors`,
      );
    }
    return { folder, furtherFolders };
  },
  check: async () => undefined,
  guards: (settings) => [
    {
      entry: 'timbala.prometheus_operator',
      isGiven: settings !== undefined,
      whenGone: 'this node takes no jobs, rules or Alertmanagers from the Prometheus Operator',
      problem: { lost: 'timbala.prometheus_operator', besides: '' },
    },
  ],
};
