// The gossip worker. Membership has its own thread, because long work on the main thread would make this node look
// dead.
import { reportIfBug, RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { Gossiper, Keyring } from '../../cluster/index.ts';
import { waitAtMost } from '../../ports/index.ts';
import type { GossipHandlers, GossipListener, GossipStart } from './gossip-protocol.ts';
import { OwnAddress } from './own-address.ts';
import type { RoleContext } from '../common/role.ts';

/** Readiness asks gossip whether other members are up. A seed that is down must not hold up the start for longer. */
const joinMsMax = secondMs;

export async function startGossipRole({ start, channel, ports }: RoleContext): Promise<void> {
  const { name, bind, advertise, peers: seeds, keys, allowsPlain, metadata } = start as GossipStart;
  const keyring = keys.length > 0 ? new Keyring(ports.cipher, ports.random, keys, allowsPlain) : undefined;
  const own = new OwnAddress(ports, advertise.host);
  const starting = (async (): Promise<Gossiper> => {
    const advertised = { host: await own.resolve(), port: advertise.port };
    const everyHost = advertised.host.includes(':') ? '::' : '0.0.0.0';
    const gossiper = await Gossiper.start(ports, {
      name,
      bind: { host: bind.host || everyHost, port: bind.port },
      // If the system chose the port, the node advertises that one.
      ...(advertise.port > 0 ? { advertise: advertised } : {}),
      ...(keyring ? { keyring } : {}),
      metadata,
      onMember: (change, member) => main.notify('memberChanged', { change, member }),
      onOtherKey: () => main.notify('otherKeyHeard', undefined),
    });
    if (advertise.port > 0) own.follow(advertised.host, (host) => gossiper.moveTo({ ...advertised, host }));
    if (seeds.length > 0) await waitAtMost(ports.clock, joinMsMax, gossiper.join(seeds));
    return gossiper;
  })();
  const handlers: GossipHandlers = {
    started: async () => (await starting).advertised,
    setMetadata: async (changed) => (await starting).setMetadata(changed),
    setPeers: async (peers) => (await starting).setPeers([...seeds, ...peers]),
    setKeys: async (changed) => {
      if (!keyring) throw new TimbalaError('GOSSIP_KEY', 'gossip was started without keys; start the node with them');
      keyring.replace(changed);
    },
    status: async () => (await starting).status(),
    leave: async ({ timeoutMs }) => (await starting).leave(timeoutMs),
    close: async () => {
      (await starting.catch(reportIfBug))?.stop();
      own.stop();
    },
  };
  const main = new RpcPeer<GossipListener>(channel, handlers);
  // `started` reports a failure to the main thread.
  await starting.catch(reportIfBug);
}
