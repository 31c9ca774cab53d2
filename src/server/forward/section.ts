// `timbala.forward`, and the entries of `remote_write` that it names.
import { list } from '../../documents/yaml/index.ts';
import { forwardingAt, type ForwardSettings, forwardShape, remoteWriteShape } from '../../forward/settings/index.ts';
import type { FileSection } from '../common/feature.ts';

export const forwardSection: FileSection<ForwardSettings> = {
  keys: { top: { remote_write: list(remoteWriteShape) }, global: {}, timbala: { forward: forwardShape } },
  read({ file, path, files, own, ignore }) {
    const chosen = own('forward', forwardShape);
    if (chosen.length === 0) ignore(['remote_write']);
    return forwardingAt(file, path, files, chosen);
  },
  check: async () => undefined,
  guards: (settings) => [
    {
      entry: 'timbala.forward',
      isGiven: Boolean(settings?.entries.length),
      whenGone: 'this node forwards no samples',
      problem: { lost: 'timbala.forward', besides: '' },
    },
  ],
};
