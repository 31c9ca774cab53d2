// `timbala.prometheus_operator`: the folder into which the output of the Prometheus Operator is mounted. Nothing in it is read here, so
// it can never refuse the node's own file.
import { beside } from '../../base/index.ts';
import { filledText } from '../../documents/yaml/index.ts';
import type { FileSection } from '../feature.ts';

const shape = filledText.nullish();

export const operatorSection: FileSection<string | undefined> = {
  keys: { top: {}, global: {}, timbala: { prometheus_operator: shape } },
  read({ own, path }) {
    const folder = own('prometheus_operator', shape) ?? undefined;
    return folder && beside(path, folder);
  },
  check: async () => undefined,
  guards: (folder) => [
    {
      entry: 'timbala.prometheus_operator',
      isGiven: folder !== undefined,
      whenGone: 'this node takes no jobs, rules or Alertmanagers from the Prometheus Operator',
      problem: { lost: 'timbala.prometheus_operator', besides: '' },
    },
  ],
};
