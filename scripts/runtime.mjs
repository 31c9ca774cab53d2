// The runtime is Node 26, pinned by the per-platform packages in node_modules. A script that begins under another Node starts itself
// again under the pinned one, so this file must also load under an old Node.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));
const nodeMajorMin = 26;
/** Has the id of the process that has started this one under the pinned Node. */
const launcherVariable = 'PINNED_NODE_LAUNCHER';

function installedNode() {
  const platform = process.platform === 'win32' ? 'win' : process.platform;
  const name = process.platform === 'win32' ? 'node.exe' : 'node';
  try {
    // Resolved, since npm puts it beside an installed Timbala, but below a checkout.
    const manifest = createRequire(import.meta.url).resolve(`node-${platform}-${process.arch}/package.json`);
    const file = join(dirname(manifest), 'bin', name);
    return existsSync(file) ? file : undefined;
  } catch {
    return undefined;
  }
}

/** Its `version`, or the `failure` with which it does not start. npm also installs it on systems whose C library it can't use. */
function tryNode(node) {
  if (node === process.execPath) return { version: process.versions.node };
  const { status, signal, error, stdout, stderr } = spawnSync(node, ['--version'], { encoding: 'utf8' });
  if (status === 0) return { version: stdout.trim().slice(1) };
  return { failure: error?.code ?? (stderr.trim().split('\n')[0] || signal || `exit status ${status}`) };
}

/** Undefined if it is not installed, or does not start on this system. */
export function pinnedNode() {
  const node = installedNode();
  return node && tryNode(node).version ? node : undefined;
}

/** What to install where there is no pinned Node. `failure`: why the installed one does not start. Exported for tests. */
export function installAdvice(system, failure) {
  const install = `Install Node ${nodeMajorMin} or newer`;
  if (failure === undefined) {
    if (!['darwin-x64', 'darwin-arm64', 'linux-x64', 'linux-arm64', 'win32-x64'].includes(system))
      return `No Node is bundled for ${system}. ${install}.`;
    return `The bundled Node is not installed. ${install}, or repeat \`npm ci\` or \`npm install\` with --include=optional.`;
  }
  // The file exists, so what is missing is the loader of glibc.
  if (/ENOENT|Error relocating/.test(failure))
    return `The bundled Node needs glibc, which this system lacks. ${install} from your distribution: on Alpine, \`apk add nodejs\`.`;
  if (/libatomic/.test(failure))
    return 'The bundled Node needs libatomic. Install it: `apt install libatomic1`, or `dnf install libatomic`.';
  if (/GLIBC|CXXABI/.test(failure))
    return `The bundled Node needs glibc 2.28 or newer (${failure}). Upgrade the system, or run Timbala in a container.`;
  return `The bundled Node does not start (${failure}). ${install}.`;
}

/**
 * Starts the calling script again under the pinned Node, because only that one is tested and measured, and then never resolves. Resolves
 * at once if this Node has the pinned version, or if it is new enough and the pinned one does not start.
 */
export async function ensureRuntime() {
  const node = installedNode();
  const { version, failure } = node ? tryNode(node) : {};
  if (version === process.versions.node) return;
  if (!version) {
    if (Number(process.versions.node.split('.')[0]) >= nodeMajorMin) return;
    const advice = installAdvice(`${process.platform}-${process.arch}`, failure);
    console.error(
      `NODE_TOO_OLD: this is Node ${process.versions.node}; Timbala needs ${nodeMajorMin} or newer. ${advice}`,
    );
    process.exit(1);
  }
  // On Windows, and in an old Node, a process can't replace itself. There it stays, hands signals on, and ends as the other one does.
  if (process.platform !== 'win32') process.execve?.(node, [node, ...process.argv.slice(1)], process.env);
  const env = { ...process.env, [launcherVariable]: String(process.pid) };
  const child = spawn(node, process.argv.slice(1), { stdio: 'inherit', env });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('exit', (status, signal) => {
    if (signal === null) process.exit(status ?? 1);
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  });
  await new Promise(() => {});
}

const parentCheckMs = 500;

/**
 * npm starts programs through a shell. A signal for npm ends the shell, but not what it has started: nobody would stop the node any
 * more, and the next start would find its directory in use. So it takes the end of the shell for a SIGTERM. A script that starts
 * it in the background (`&`) means it to stay. The same holds for the launcher of `ensureRuntime`, which can't hand SIGKILL on.
 */
export function endWithParent() {
  const { npm_lifecycle_event: event = '', npm_lifecycle_script: script = '' } = process.env;
  const parent = process.ppid;
  const isOfNpm = ['start', 'npx'].includes(event) && !/(?<!&)&(?!&)/.test(script);
  if (!isOfNpm && process.env[launcherVariable] !== String(parent)) return;
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, parentCheckMs);
  timer.unref();
}
