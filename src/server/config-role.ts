// The worker that parses a large configuration file. It reads further files through the main thread, which watches them.
import { RpcPeer } from '../base/index.ts';
import { ConfigFile } from '../documents/yaml/index.ts';
import { type OperatorFiles, withFiles } from '../ports/index.ts';
import type { RoleContext } from './common/role.ts';
import type { ConfigHandlers, ConfigListener } from './config-files/parse-large.ts';
import { type FileSettings, parseNodeFile } from './sections.ts';

export async function startConfigRole({ ports, channel }: RoleContext): Promise<void> {
  const files: OperatorFiles = {
    ...ports.files,
    readText: (path, code) => main.call('readText', [path, code]),
    findFiles: (...asked) => main.call('findFiles', asked),
  };
  const handlers: ConfigHandlers<FileSettings> = {
    parse({ path, text, isScraping }) {
      const parts = ConfigFile.each(text, path, 'CONFIG_FILE');
      return withFiles(files, (atHand) =>
        parseNodeFile(path, { ...atHand, checkTls: ports.checkTls }, isScraping, parts),
      );
    },
  };
  const main: RpcPeer<ConfigListener> = new RpcPeer(channel, handlers);
}
