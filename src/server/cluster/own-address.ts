// The IP address that this node advertises in gossip, if it was given a host name. The name is looked up again and again: a machine can
// get a new address under its old name, and the DNS may still give the old one when the node starts.
import { errorMessage, fallBackTo, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import { sleep, type Timer } from '../../ports/index.ts';
import type { ThreadPorts } from '../common/role.ts';

/** The name may not resolve until the machine's network is up. */
const resolveTriesMax = 30;
const followMs = 5 * secondMs;

const isLoopback = (host: string): boolean => host.startsWith('127.') || host === '::1';
/** Prefers IPv4, and addresses that other machines can reach. */
const rankOf = (host: string): number => (isLoopback(host) ? 2 : 0) + (host.includes(':') ? 1 : 0);

type Ports = Pick<ThreadPorts, 'network' | 'clock' | 'log'>;

export class OwnAddress {
  readonly #ports: Ports;
  readonly #name: string;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(ports: Ports, name: string) {
    this.#ports = ports;
    this.#name = name;
  }

  /** Throws GOSSIP_ADDRESS. */
  async resolve(): Promise<string> {
    const { network, clock, log } = this.#ports;
    const host = this.#name;
    for (let tries = 1; ; tries++) {
      try {
        const address = (await network.resolve(host)).toSorted((a, b) => rankOf(a) - rankOf(b))[0] ?? host;
        if (address !== host && isLoopback(address)) log.warn('gossip-advertises-loopback', { host, address });
        return address;
      } catch (error) {
        reportIfBug(error);
        const text =
          `${host} has no address: ${errorMessage(error)}; set --gossip-advertise-addr ` +
          'to the address at which other nodes reach this one';
        if (tries === resolveTriesMax) throw new TimbalaError('GOSSIP_ADDRESS', text, { cause: error });
        if (tries === 1) log.info('gossip-address-unknown', { host, error: errorMessage(error) });
        await sleep(clock, secondMs);
      }
    }
  }

  /** Calls `onMoved` whenever the name has lost its address, and has another of the same family that is no worse. */
  follow(address: string, onMoved: (address: string) => void): void {
    const { network, clock, log } = this.#ports;
    if (address === this.#name || this.#isStopped) return;
    const isFit = (other: string): boolean =>
      other.includes(':') === address.includes(':') && rankOf(other) <= rankOf(address);
    const look = async (): Promise<void> => {
      const found = await network.resolve(this.#name).catch(fallBackTo([address]));
      const next = found.includes(address) ? address : (found.find(isFit) ?? address);
      if (next !== address) {
        log.info('gossip-address-changed', { host: this.#name, from: address, to: next });
        onMoved(next);
      }
      this.follow(next, onMoved);
    };
    this.#timer = clock.setTimer(followMs, () => void look());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
