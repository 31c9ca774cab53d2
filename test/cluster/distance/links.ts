// A second network between the machines of machines.ts, whose links have a delay and lose packets. Clients keep the first one, which has
// neither. `wirefilter` delays the packets between two tap devices, because not every kernel has netem.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { findProgram } from '../../support/servers.ts';
import { ip, type Machine, run } from '../machines.ts';

/** The Debian package of each program. */
const packages = { nft: 'nftables', vde_switch: 'vde-switch', wirefilter: 'vde-wirefilter' };

export const missingPackages = (): string[] =>
  Object.entries(packages).flatMap(([program, name]) => (findProgram(program) ? [] : name));

/** The link of one machine. Its processes end with the namespaces of the test. */
export class SlowLink {
  readonly address: string;
  readonly machine: Machine;
  /** Both ends of the delay, as `wirefilter` names them. */
  readonly #ends: string;
  #filter: ChildProcess | undefined;

  /** A link carries nothing until it has a delay. */
  static between(machines: readonly Machine[]): SlowLink[] {
    ip('link add members type bridge');
    ip('link set members up');
    return machines.map((machine, index) => new SlowLink(machine, index));
  }

  private constructor(machine: Machine, index: number) {
    const [bridge, veth, inner, outer] = ['near', 'slow', 'inner', 'outer'].map((name) => `${name}${index}`);
    const socket = join(machine.directory, 'switch');
    this.address = `10.78.0.${10 + index}`;
    this.machine = machine;
    this.#ends = `${socket}:tap://${outer}`;
    ip(`link add ${bridge} type bridge`);
    ip(`link set ${bridge} up`);
    this.#inside(`ip link add members type veth peer name ${veth} netns ${process.pid}`);
    this.#inside(`ip addr add ${this.address}/24 dev members`);
    this.#inside('ip link set members up');
    ip(`link set ${veth} master ${bridge} up`);
    for (const tap of [inner, outer]) ip(`tuntap add ${tap} mode tap`);
    ip(`link set ${inner} txqueuelen 10000 master ${bridge} up`);
    ip(`link set ${outer} txqueuelen 10000 master members up`);
    run('vde_switch', ['--daemon', '--hub', '--tap', `${inner}`, '--sock', socket]);
  }

  #inside(line: string, input?: string): void {
    const [command = '', ...rest] = [...this.machine.prefix, ...line.split(' ')];
    run(command, rest, input);
  }

  /** A round trip takes twice the delays of both links. The packets that are under way when it changes are lost. */
  async setDelay(delayMs: number): Promise<void> {
    if (this.#filter?.kill()) await once(this.#filter, 'exit');
    // It ends when its input does.
    this.#filter = spawn('wirefilter', ['-v', this.#ends, '-d', `${delayMs}`], { stdio: ['pipe', 'ignore', 'ignore'] });
  }

  /** The machine drops this share of the packets that arrive from other members. */
  setLoss(percent: number): void {
    const drop = `iifname members numgen random mod 100 < ${percent} drop`;
    const table = `table inet loss { chain input { type filter hook input priority 0; ${drop}; }; }`;
    this.#inside('nft -f -', `flush ruleset\n${percent > 0 ? table : ''}\n`);
  }
}
