// Stops the first start of a node whose file would lose samples silently: it leaves a receiver without them, or has a retention entry that
// never applies. It runs before storage opens, because afterwards the directory is an existing store, which a restart must never stop.
import { TimbalaError } from '../../base/index.ts';
import { withFiles } from '../../ports/index.ts';
import type { NodeConfig } from '../common/config.ts';
import type { ConfigurationPorts } from './configuration.ts';
import type { NodeFileReader } from './file-reader.ts';

/** Throws CONFIG_FILE. */
export async function checkFirstStart(
  { configFile, isScraping, cluster, retention }: NodeConfig,
  { files, settingChecks }: ConfigurationPorts,
  loadReader: () => Promise<Pick<NodeFileReader, 'parseNodeFile'>>,
): Promise<void> {
  if (configFile === undefined) return;
  const { parseNodeFile } = await loadReader();
  const { settings } = await withFiles(files, (atHand) =>
    parseNodeFile(configFile, { ...atHand, checkTls: settingChecks.checkTls }, isScraping),
  );
  const [entry] = settings.forward.ignored;
  if (entry && isScraping) throw new TimbalaError('CONFIG_FILE', entry);
  // A new member may join a cluster that has such an entry already. Its Status page then names it.
  if (cluster || !settings.limits) return;
  const { readStoredLimits, voidEntryRefusal } = await import('../../limits/index.ts');
  const refusal = voidEntryRefusal(readStoredLimits(settings.limits, configFile).limits, retention.timeMs);
  if (refusal) throw new TimbalaError('CONFIG_FILE', `${configFile}: timbala.limits: ${refusal}`);
}
