// The `timbala` program: starts a node and stops it on signals, or sends a request to a running node. Exit status: 0
// after SIGTERM or SIGINT, 1 if the node could not start or continue, 2 for invalid options.
import { flushCompileCache } from 'node:module';
import { extname } from 'node:path';
import { errorMessage, gib, onBug, reportIfBug, secondMs } from '../base/index.ts';
import { SocketHttp } from '../node/http/index.ts';
import {
  bugTally,
  collectBuffersWithHeap,
  collectStartGarbage,
  NodeHttpClient,
  endOnHangUp,
  hostName,
  keepProcessAlive,
  loadKernels,
  logBugs,
  memoryBytes,
  NodeDisk,
  NodeHashes,
  NodeNetwork,
  onReloadSignal,
  onTerminationSignal,
  onUncaughtError,
  openInputFile,
  openObjectStore,
  openObjectStoreOfNode,
  operatorFiles,
  ownAddresses,
  packageVersion,
  PinoLog,
  processorsCount,
  ProcessThreads,
  processUsage,
  readFolder,
  readGossipKeys,
  readStreamSecurity,
  scratchDisk,
  settingChecks,
  SystemClock,
  SystemRandom,
  ThreadWorkers,
  writeTextFile,
} from '../node/index.ts';
import {
  type NodeConfig,
  parseConfig,
  planMemory,
  type StartedNode,
  startNode,
  withSettingNotes,
} from '../server/index.ts';
import { type Command, parseArguments } from './arguments.ts';
import { type BackupCommand, placesOf } from './backup-arguments.ts';
import type { ConfirmPorts } from './confirm.ts';
import type { ImportCommand } from './import-arguments.ts';
import { checkObjectOptions } from './object-options.ts';
import type { LostCommand } from './lost-arguments.ts';
import type { ProgressPorts } from './progress.ts';

const packageFile = new URL('../../package.json', import.meta.url);
const kernelDirectory = new URL('../../build/kernels/', import.meta.url);
const interfaceDirectory = new URL('../../build/ui/', import.meta.url);
// main.ts and worker.ts among the sources, main.js and worker.js in the bundle (scripts/bundle.mjs).
const workerEntry = new URL(`worker${extname(import.meta.url)}`, import.meta.url);

function print(text: string): void {
  process.stdout.write(text);
}

/** Prints the error to stderr and ends the process. */
function fail(error: unknown, status: number, variableOptions: NodeConfig['variableOptions'] = []): never {
  process.stderr.write(`${withSettingNotes(errorMessage(error), { variableOptions })}\n`);
  process.exit(status);
}

function readCommand(): { command: Command; config: NodeConfig | undefined } {
  let variableOptions: NodeConfig['variableOptions'] = [];
  try {
    const command = parseArguments(process.argv.slice(2), process.env);
    if (command.kind !== 'serve') return { command, config: undefined };
    ({ variableOptions } = command);
    return { command, config: parseConfig(command.given, hostName(), ownAddresses(), variableOptions) };
  } catch (error) {
    fail(error, 2, variableOptions);
  }
}

/** Memory limit of the node. */
const memoryOf = (config: NodeConfig): number => config.memoryBytes ?? memoryBytes();
const processorsOf = (config: NodeConfig): number => config.processorsCount ?? processorsCount();

/** Ends the process if the options do not fit into the memory. */
function heapsOf(config: NodeConfig): ReturnType<typeof planMemory>['heaps'] {
  try {
    return planMemory(
      memoryOf(config),
      processorsOf(config),
      config.cluster !== undefined,
      config.lanesCount,
      config.isScraping,
    ).heaps;
  } catch (error) {
    fail(error, 2, config.variableOptions);
  }
}

async function start(
  config: NodeConfig,
  log: PinoLog,
  workers: ThreadWorkers,
  threads: ProcessThreads,
): Promise<StartedNode> {
  const { gossipKeyFile, peerTls } = config.cluster ?? {};
  const clock = new SystemClock();
  const { security, doubts = [] } = peerTls ? await readStreamSecurity(peerTls, clock.nowMs()) : {};
  for (const reason of doubts) log.warn('peer-certificate-doubtful', { reason });
  const network = security ? await NodeNetwork.secured(security) : new NodeNetwork();
  const modules = await loadKernels(kernelDirectory, ['wire', 'head', 'pages', 'histograms', 'text', 'scrape']);
  const facts = {
    version: packageVersion(packageFile),
    runtimeVersion: process.version,
    hostName: hostName(),
    workingDirectory: process.cwd(),
    processorsCount: processorsOf(config),
    memoryBytes: memoryOf(config),
    interfaceFiles: readFolder(interfaceDirectory),
  };
  const ports = {
    clock,
    log,
    http: new SocketHttp(log),
    workers,
    network,
    gossipKeys: async () => (gossipKeyFile === undefined ? [] : await readGossipKeys(gossipKeyFile)),
    hashes: new NodeHashes(),
    client: new NodeHttpClient(),
    files: operatorFiles,
    settingChecks,
    openObjects: openObjectStoreOfNode,
    random: new SystemRandom(),
    disk: new NodeDisk(config.dataDirectory),
    usage: processUsage,
    bugs: bugTally,
    threads,
  };
  return startNode(config, modules, ports, facts);
}

/** How long threads may take to end if the process can't wait for an orderly stop. */
const exitPatienceMs = secondMs;
/** With this much memory, a node can afford to keep unused buffers for longer. */
const ampleMemoryBytes = 4 * gib;

async function serve(config: NodeConfig, doubtfulVariables: readonly string[]): Promise<void> {
  let node: StartedNode | undefined;
  let isReloadDue = false;
  // A node that is starting may have read its files already, so it reads them again afterwards. It logs their mistakes itself.
  const reload = (): void => {
    isReloadDue = node === undefined;
    node?.reload().catch(() => undefined);
  };
  onReloadSignal(reload);
  // Node would write the cache when the process exits. After a crash, the next start would have to compile everything again.
  flushCompileCache();
  if (memoryOf(config) >= ampleMemoryBytes) collectBuffersWithHeap();
  const log = PinoLog.open(config.logLevel);
  logBugs(log, new SystemClock());
  for (const variable of doubtfulVariables) log.warn('variable-unknown', { variable });
  const threads = new ProcessThreads();
  const workers = new ThreadWorkers(workerEntry, heapsOf(config), threads);
  // Node would stop threads in the middle of their work, which can abort the process (node/workers.ts).
  const exit = async (status: number): Promise<void> => {
    const patience = new Promise<void>((resolve) => new SystemClock().setTimer(exitPatienceMs, resolve));
    await Promise.race([workers.terminateAll(), patience]);
    process.exit(status);
  };
  onTerminationSignal(
    (signal) => {
      log.info('node-stopping', { signal });
      threads.close();
      void stop(node, log).then(exit);
    },
    () => void exit(1),
  );
  try {
    node = await start(config, log, workers, threads);
  } catch (error) {
    log.error('node-not-started', { error });
    process.stderr.write(`${withSettingNotes(errorMessage(error), config)}\n`);
    return exit(1);
  }
  const endFailed = (error: unknown): void => {
    log.error('node-failed', { error });
    void exit(1);
  };
  collectStartGarbage();
  onUncaughtError(endFailed);
  node.failed.catch(endFailed);
  if (isReloadDue) reload();
}

/** Returns the exit status. A node that is still starting (undefined) has acknowledged nothing. */
async function stop(node: StartedNode | undefined, log: PinoLog): Promise<number> {
  try {
    await node?.close();
    log.info('node-stopped');
    return 0;
  } catch (error) {
    log.error('node-stop-failed', { error });
    return 1;
  }
}

/** Where long commands show their progress. */
const progressPorts = (): ProgressPorts => ({
  clock: new SystemClock(),
  isTerminal: process.stderr.isTTY,
  tell: (text) => process.stderr.write(text),
});

/** Resolves with the line that is typed. Ctrl-C and Ctrl-D give an empty one. */
async function askUser(question: string): Promise<string> {
  const { createInterface } = await import('node:readline');
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  return new Promise<string>((resolve) => {
    lines.once('close', () => resolve(''));
    lines.question(question, resolve);
  }).finally(() => lines.close());
}

const confirmPorts = (): ConfirmPorts => ({ print, ask: process.stdin.isTTY ? askUser : undefined });

async function runImport(importCommand: ImportCommand): Promise<void> {
  const [{ runTextImport }, { runImportCommand }, { BucketSource, directorySource }] = await Promise.all([
    import('./import-text.ts'),
    import('./import.ts'),
    import('../import/index.ts'),
  ]);
  const { path, bucket } = importCommand;
  const file = bucket ? undefined : openInputFile(path);
  if (file) return await runTextImport(importCommand, { ...progressPorts(), print, file });
  const source = bucket ? new BucketSource(await openObjectStore(bucket, 'read')) : directorySource(new NodeDisk(path));
  await runImportCommand(importCommand, { ...progressPorts(), print, source });
}

async function runBackups(backupCommand: BackupCommand): Promise<void> {
  const [{ runBackupCommand }, { connectRunning }, { PagesKernel }] = await Promise.all([
    import('./backup-commands.ts'),
    import('./running-store.ts'),
    import('../wasm/index.ts'),
  ]);
  const ports = { ...progressPorts(), ...confirmPorts(), random: new SystemRandom(), openObjects: openObjectStore };
  await checkObjectOptions(placesOf(backupCommand), settingChecks, ports.tell);
  await runBackupCommand(backupCommand, {
    ...ports,
    connect: (httpAddress) => connectRunning(httpAddress, ports.clock, ports.random),
    openScratch: async () => ({
      disk: scratchDisk(),
      kernel: new PagesKernel((await loadKernels(kernelDirectory, ['pages'])).pages),
    }),
  });
}

async function runLost(lostCommand: LostCommand): Promise<void> {
  const [{ runLostCommand }, { connectRunning }] = await Promise.all([
    import('./lost.ts'),
    import('./running-store.ts'),
  ]);
  const store = connectRunning(lostCommand.httpAddress, new SystemClock(), new SystemRandom());
  await runLostCommand(lostCommand, store, confirmPorts());
}

/** Ends the process if the command fails. */
async function run(running: Promise<void>): Promise<void> {
  // The timers of a clock do not keep a process alive, so it would end while the command pauses before another attempt.
  const alive = keepProcessAlive();
  try {
    await running;
  } catch (error) {
    reportIfBug(error);
    fail(error, 1);
  } finally {
    alive.cancel();
  }
}

// Commands load their own code, so that a node does not keep it in memory.
const { command, config } = readCommand();
if (command.kind !== 'serve') {
  endOnHangUp();
  onBug(({ stack }) =>
    process.stderr.write(`INTERNAL: this is a bug in Timbala; please report it with these lines\n${stack}\n`),
  );
}
if (command.kind === 'help') print(command.text);
else if (command.kind === 'version') print(`timbala ${packageVersion(packageFile)}\n`);
else if (command.kind === 'cluster') {
  const { runClusterCommand } = await import('./cluster.ts');
  await run(runClusterCommand(command).then(print));
} else if (command.kind === 'import') await run(runImport(command));
else if (command.kind === 'backups') await run(runBackups(command));
else if (command.kind === 'rules') {
  const { runRuleCommand } = await import('./rules.ts');
  await run(runRuleCommand(command, { ...progressPorts(), ...confirmPorts() }));
} else if (command.kind === 'bucket') {
  const { runBucketCommand } = await import('./bucket.ts');
  await run(runBucketCommand(command, confirmPorts()));
} else if (command.kind === 'lost') await run(runLost(command));
else if (command.kind === 'report') {
  const { runReportCommand } = await import('./report.ts');
  await run(runReportCommand(command, { ...progressPorts(), print }));
} else if (command.kind === 'export') {
  const { runExportCommand } = await import('./export.ts');
  const ports = progressPorts();
  // A progress bar would appear between the lines of the exported text.
  const isTerminal = ports.isTerminal && !(command.output === undefined && process.stdout.isTTY);
  const openDirectory = (path: string): NodeDisk => new NodeDisk(path);
  await run(runExportCommand(command, { ...ports, isTerminal, writeText: writeTextFile, openDirectory }));
} else if (config) await serve(config, command.doubtfulVariables);
