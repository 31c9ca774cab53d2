// `timbala.limits` of the configuration file. Its settings are the text of the document `limits`, or undefined without the section.
import { limitsAt, limitsSection as shape } from '../../limits/index.ts';
import type { FileSection } from '../common/feature.ts';

export const limitsSection: FileSection<string | undefined> = {
  keys: { top: {}, global: {}, timbala: { limits: shape.optional() } },
  read: ({ file }) =>
    file.valueAt(['timbala', 'limits']) === undefined ? undefined : limitsAt(file, ['timbala', 'limits']),
  check: async () => undefined,
  // Limits are a document, whose end the cluster logs.
  guards: () => [],
};
