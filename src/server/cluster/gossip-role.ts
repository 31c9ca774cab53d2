// The gossip worker. Membership has its own thread, because long work on the main thread would make this node look
// dead.
import { errorMessage, RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { Gossiper, type GossipPeer, Keyring } from '../../cluster/index.ts';
import type { NetworkAddress } from '../../ports/index.ts';
import type { GossipHandlers, GossipListener, GossipStart } from './gossip-protocol.ts';
import type { RoleContext, ThreadPorts } from '../role.ts';

/** The node's own host name may not resolve until the machine's network is up. */
const resolveTriesMax = 30;

export async function startGossipRole({ start, channel, ports }: RoleContext): Promise<void> {
  const { name, bind, advertise, peers: seeds, keys, metadata } = start as GossipStart;
  const keyring = keys.length > 0 ? new Keyring(ports.cipher, ports.random, keys) : undefined;
  const starting = (async (): Promise<Gossiper> => {
    const advertised = await resolveOwn(ports, advertise);
    const everyHost = advertised.host.includes(':') ? '::' : '0.0.0.0';
    return Gossiper.start(ports, {
      name,
      bind: { host: bind.host || everyHost, port: bind.port },
      // If the system chose the port, the node advertises that one.
      ...(advertise.port > 0 ? { advertise: advertised } : {}),
      ...(keyring ? { keyring } : {}),
      metadata,
      onMember: (change, member) => main.notify('memberChanged', { change, member }),
    });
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
    close: async () => (await starting.catch(() => undefined))?.stop(),
  };
  const main = new RpcPeer<GossipListener>(channel, handlers);
  // `started` reports a failure to the main thread.
  const gossiper = await starting.catch(() => undefined);
  if (gossiper && seeds.length > 0) void gossiper.join(seeds);
}

/** The IP address that this node advertises. Throws GOSSIP_ADDRESS. */
async function resolveOwn({ network, clock, log }: ThreadPorts, own: GossipPeer): Promise<NetworkAddress> {
  for (let tries = 1; ; tries++) {
    try {
      const hosts = await network.resolve(own.host);
      // Prefers IPv4, and addresses that other machines can reach.
      const host = hosts.toSorted((a, b) => rankOf(a) - rankOf(b))[0] ?? own.host;
      if (host !== own.host && isLoopback(host))
        log.warn('gossip-advertises-loopback', { host: own.host, address: host });
      return { host, port: own.port };
    } catch (error) {
      const text = `${own.host} has no address: ${errorMessage(error)}; say with --gossip-advertise-addr where others reach us`;
      if (tries === resolveTriesMax) throw new TimbalaError('GOSSIP_ADDRESS', text, { cause: error });
      if (tries === 1) log.warn('gossip-address-unknown', { host: own.host, error: errorMessage(error) });
      await new Promise<void>((resolve) => clock.setTimer(secondMs, resolve));
    }
  }
}

const isLoopback = (host: string): boolean => host.startsWith('127.') || host === '::1';
const rankOf = (host: string): number => (isLoopback(host) ? 2 : 0) + (host.includes(':') ? 1 : 0);
