// `global.query_log_file`, as in Prometheus. Its setting is the path of the file.
import * as z from 'zod';
import { beside } from '../../base/index.ts';
import type { FileSection } from '../common/feature.ts';

const global = { query_log_file: z.string('expected the path of a file').optional() };

export const queryLogSection: FileSection<string | undefined> = {
  keys: { top: {}, global, timbala: {} },
  read({ file, path }) {
    const named = file.parseLaxly(z.looseObject({ global: z.looseObject(global).optional() })).global?.query_log_file;
    return named ? beside(path, named) : undefined;
  },
  check: async () => undefined,
  guards: (path) => [
    {
      entry: 'global.query_log_file',
      isGiven: path !== undefined,
      whenGone: 'this node logs no queries',
      problem: undefined,
    },
  ],
};
