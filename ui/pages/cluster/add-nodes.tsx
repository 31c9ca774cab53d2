// How the cluster gets more nodes, with the command to copy. Open where there are too few.
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { FailureNotice } from '../../parts/notice.tsx';
import { type ClusterStatus, isMember } from './cluster-status.ts';
import { absolutePath, nodeCommand } from './command.ts';

/** From so many on, one may fail without a refused write. */
const nodesMin = 3;

const exampleHost = '10.0.0.1';

/** Where other machines may find this one, as far as the browser can tell. */
function ownHost(): string {
  const { hostname } = location;
  return /^(?:localhost|127\.|\[::1\])/.test(hostname) ? exampleHost : hostname;
}

/** Lines break between the words, not at the hyphens in them. */
function Command({ options }: { readonly options: Readonly<Record<string, string>> }) {
  return <pre>{nodeCommand(options).map((word, index) => [index > 0 && ' ', <span key={word}>{word}</span>])}</pre>;
}

async function askDataDirectory(signal: AbortSignal): Promise<string> {
  const [flags, runtime] = await Promise.all([
    ask<{ readonly 'data-directory': string }>('status/flags', {}, signal),
    ask<{ readonly CWD: string }>('status/runtimeinfo', {}, signal),
  ]);
  return absolutePath(flags.data['data-directory'], runtime.data.CWD);
}

/** Shows no command before it knows the directory: with another one, the node would start empty. */
function RestartStep() {
  const { value: directory, error } = useLoaded('data directory', askDataDirectory);
  return (
    <li>
      Start this node again with an address for others, and with the other options that it has now. It keeps its data,
      which spreads to them.{ownHost() === exampleHost && ` Replace ${exampleHost} by the address of its machine.`}
      {error && <FailureNotice failure={error} />}
      {directory !== undefined && (
        <Command options={{ 'data-directory': directory, 'gossip-bind-addr': `${ownHost()}:7946` }} />
      )}
    </li>
  );
}

export function AddNodes({ status: { state, members } }: { readonly status: ClusterStatus }) {
  const present = members.filter(isMember);
  const isAlone = state === 'standalone';
  const peers = isAlone ? [`${ownHost()}:7946`] : present.slice(0, 3).map(({ name }) => name);
  return (
    <details class="cluster-section" open={isAlone || present.length < nodesMin}>
      <summary>Add nodes</summary>
      <p>
        {isAlone || present.length < nodesMin
          ? 'With three nodes or more each sample is kept three times: any one of them may fail, and nothing is lost or refused.'
          : 'A new node takes its share of new samples at once, and is sent its share of the old ones.'}
      </p>
      <ol>
        {isAlone && <RestartStep />}
        <li>
          Start each new node with an empty directory, on a machine of its own.
          <Command options={{ 'data-directory': '/var/lib/timbala', peers: peers.join(',') }} />
        </li>
      </ol>
      <p class="quiet-text">
        Nodes reach each other at ports 7946 (UDP and TCP) and 7947 (TCP). Add two at once if there is one now: two
        nodes take no writes while one is down.
      </p>
    </details>
  );
}
