// How the cluster gets more nodes, with the commands to copy. Open where there are too few. The steps are those of "From a single node" in
// docs/operating/cluster.md.
import type { NodeStatusPage } from '../../../src/api/status-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { FailureNotice } from '../../parts/notice.tsx';
import { type ClusterStatus, isMember } from './cluster-status.ts';
import { exampleHosts, type Recipe, recipeOf } from './recipe.ts';

/** From so many on, one may fail without a refused write. */
const nodesMin = 3;

const variableMeanings = { ADDRESS: 'the address of that machine', ZONE: 'its zone, which cannot be changed later' };

/** Lines break between the words, not at the hyphens in them. */
function Command({ words }: { readonly words: readonly string[] }) {
  return <pre>{words.map((word, index) => [index > 0 && ' ', <span key={word}>{word}</span>])}</pre>;
}

const listOf = (texts: readonly string[]) =>
  texts.map((text, index) => [index > 0 && ', ', <code key={text}>{text}</code>]);

async function askOptions(signal: AbortSignal) {
  const [node, runtime] = await Promise.all([
    ask<NodeStatusPage>('status/node', {}, signal),
    ask<{ readonly CWD: string }>('status/runtimeinfo', {}, signal),
  ]);
  return { options: node.data.options, workingDirectory: runtime.data.CWD };
}

function Steps({ recipe }: { readonly recipe: Recipe }) {
  const { keyCommand, needsTokens, copiedFiles, ownFiles, newNode, variables, omittedOptions, restart } = recipe;
  const [ownHost, ...otherHosts] = exampleHosts;
  return (
    <ol>
      {keyCommand && (
        <li>
          Create a key. It keeps strangers out of the cluster, and makes a login valid on all nodes.
          {needsTokens && (
            <>
              {' '}
              Clients will then need a credential, so first give those without one a token from{' '}
              <code>timbala token create</code>.
            </>
          )}
          <Command words={keyCommand} />
        </li>
      )}
      {copiedFiles.length > 0 && (
        <li>
          Copy {listOf(copiedFiles)} to the same paths on each new machine, with the rules, secrets and certificates
          that they name. Do not copy the data directory. The addresses in these files must work from every machine, and
          all machines must share the same backup location.
          {ownFiles.length > 0 && <> Give each machine a certificate and a key of its own: {listOf(ownFiles)}.</>}
        </li>
      )}
      <li>
        Start {restart ? 'two new nodes' : 'each new node'} with an empty data directory, each on a machine of its own.
        {restart && ` Replace ${ownHost} by the address of this machine, and ${otherHosts.join(' and ')} by theirs.`}
        {variables.map((name) => ` Set the variable ${name} to ${variableMeanings[name]}.`)}
        {omittedOptions.length > 0 && <> Choose {listOf(omittedOptions)} for each machine.</>}
        {newNode.some((word) => word.startsWith('--trace-url=')) &&
          ' If the URL for traces has a password, put it back.'}
        <Command words={newNode} />
      </li>
      {restart && (
        <>
          <li>
            Restart this node with the same addresses. It keeps its data, and the others get copies.
            <Command words={restart} />
          </li>
          <li>
            Wait until this page says that the cluster survives the loss of one node. Until then, queries need this
            node.
          </li>
        </>
      )}
    </ol>
  );
}

export function AddNodes({ status: { state, members } }: { readonly status: ClusterStatus }) {
  // No command is shown before the options are known: without them, a node would start empty, or without a log-in.
  const { value, error } = useLoaded('options', askOptions);
  const present = members.filter(isMember);
  const isAlone = state === 'standalone';
  const peers = isAlone ? undefined : present.slice(0, nodesMin).map(({ name }) => name);
  return (
    <details class="cluster-section" open={isAlone || present.length < nodesMin}>
      <summary>Add nodes</summary>
      <p>
        {isAlone || present.length < nodesMin
          ? 'With three or more nodes, each sample is stored three times, so losing one node loses no data and interrupts no writes.'
          : 'A new node takes its share of new samples at once, and is sent its share of the old ones.'}
      </p>
      {error && <FailureNotice failure={error} />}
      {value && <Steps recipe={recipeOf(value.options, value.workingDirectory, peers)} />}
      <p class="quiet-text">
        Nodes reach each other on ports 7946 (UDP and TCP) and 7947 (TCP). Grow from one node straight to three, because
        a cluster of two refuses writes while either node is down. With the Helm chart, raise <code>replicas</code>{' '}
        instead of following these steps.
      </p>
    </details>
  );
}
