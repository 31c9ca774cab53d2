// How a node leaves the cluster: decommissioned if it answers, removed if it will not come back. Says what will happen before it does.
import { useState } from 'preact/hooks';
import { type ApiFailure, changeByForm } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { Dialog } from '../../parts/dialog.tsx';
import { FailureNotice } from '../../parts/notice.tsx';
import type { ShownMember } from '../../../src/api/status-pages.ts';
import { isMember, webAddress } from './cluster-status.ts';

export interface Farewell {
  readonly kind: 'decommission' | 'remove';
  readonly node: string;
}

interface FarewellProps {
  readonly farewell: Farewell;
  readonly members: readonly ShownMember[];
  readonly onClose: () => void;
  readonly onDone: () => void;
}

const copiesCount = 3;

export function FarewellDialog({ farewell: { kind, node }, members, onClose, onDone }: FarewellProps) {
  const member = members.find(({ name }) => name === node);
  const others = members.filter((each) => each.name !== node && isMember(each));
  const isElsewhere = kind === 'decommission' && !member?.isSelf;
  return (
    <Dialog title={kind === 'remove' ? `Remove ${node}` : `Decommission ${node}`} onClose={onClose}>
      {isElsewhere ? (
        <Elsewhere node={node} address={webAddress(member?.report?.vitals?.webUrl, 'cluster')} />
      ) : (
        <Decision kind={kind} node={node} member={member} others={others} onClose={onClose} onDone={onDone} />
      )}
    </Dialog>
  );
}

function Elsewhere({ node, address }: { readonly node: string; readonly address: string | undefined }) {
  return (
    <p>
      Decommissioning starts on the node that leaves.{' '}
      {address ? (
        <>
          Open <a href={address}>the page of {node}</a> and choose Decommission there.
        </>
      ) : (
        `Open this page at ${node}, or run "timbala cluster decommission" there.`
      )}
    </p>
  );
}

interface DecisionProps extends Omit<FarewellProps, 'farewell' | 'members'>, Farewell {
  readonly member: ShownMember | undefined;
  readonly others: readonly ShownMember[];
}

function Decision({ kind, node, member, others, onClose, onDone }: DecisionProps) {
  const [isForced, setForced] = useState(false);
  const [isUnderWay, setUnderWay] = useState(false);
  const [failure, setFailure] = useState<ApiFailure>();
  const staying = others.filter(({ state, presence }) => state === 'active' && presence !== 'away');
  const isTooFew = staying.length < copiesCount;
  const needsForce = isTooFew || others.some(({ presence }) => presence === 'away');
  const decide = async (): Promise<void> => {
    setUnderWay(true);
    setFailure(undefined);
    try {
      if (kind === 'remove') await changeByForm('admin/cluster/remove', { node });
      else await changeByForm('admin/cluster/decommission', { force: String(isTooFew) });
      onDone();
      onClose();
    } catch (error) {
      setFailure(error as ApiFailure);
      setUnderWay(false);
    }
  };
  return (
    <>
      <ul class="cluster-consequences">
        {consequences(kind, node, member, others).map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
      {needsForce && (
        <label class="cluster-force">
          <input
            type="checkbox"
            checked={isForced}
            onChange={({ currentTarget }) => setForced(currentTarget.checked)}
          />
          {isTooFew ? `Continue with ${staying.length} ${staying.length === 1 ? 'node' : 'nodes'}` : 'Continue anyway'}
        </label>
      )}
      {failure && <FailureNotice failure={failure} />}
      <p class="cluster-decision">
        <button
          type="button"
          class="cluster-danger"
          disabled={isUnderWay || (needsForce && !isForced)}
          onClick={decide}
        >
          {kind === 'remove' ? 'Remove permanently' : 'Decommission it'}
        </button>
        <button type="button" onClick={onClose}>
          Cancel
        </button>
      </p>
    </>
  );
}

function consequences(
  kind: Farewell['kind'],
  node: string,
  member: ShownMember | undefined,
  others: readonly ShownMember[],
) {
  const away = others.flatMap(({ name, presence }) => (presence === 'away' ? name : []));
  const activesCount = others.filter(({ state }) => state === 'active').length;
  const fewer =
    activesCount >= copiesCount
      ? []
      : [
          activesCount < 2
            ? 'Only one node remains, with the only copy of each sample.'
            : 'Only two nodes remain. Each sample then has two copies, and writes fail while either node is down. Add a node first.',
        ];
  if (kind === 'remove') {
    return [
      `${node} is removed permanently. The data on its disk is never used again, even if the machine comes back.`,
      'The other nodes make new copies of its samples. Until they are done, the cluster cannot lose another node.',
      ...(away.length > 0
        ? [
            `${away.join(' and ')} does not respond either. Samples stored only on these nodes would be lost, so start one of them first.`,
          ]
        : []),
      ...fewer,
    ];
  }
  const storedBytes = member?.report?.vitals?.storedBytes;
  const size = storedBytes === undefined ? 'all its data' : `all its data, ${shortNumber(storedBytes, 'bytes', 3)}`;
  return [
    `${node} stops storing new samples, and hands over ${size}.`,
    'No data is lost, and this page shows the progress.',
    'When its state is "left", stop it and delete its data directory. Until then, "timbala cluster recommission" cancels this.',
    ...(away.length > 0 ? [`It has to wait for ${away.join(' and ')}, which does not respond.`] : []),
    ...fewer,
  ];
}
