// Tells operators of clients that need their attention. Many senders hide the text of an error, so the node must name the cause itself.
import { AnonymousClients, quietMinutes, RecentClients, type Role } from '../../access/index.ts';
import { type Problem, summarizeSender } from '../../api/index.ts';
import { dayMs, isLoopback } from '../../base/index.ts';
import type { Clock, HttpRequest } from '../../ports/index.ts';
import type { NodeConfig } from '../common/config.ts';
import type { HostPort } from '../common/options.ts';

const textLengthMax = 120;
/** A nightly job is listed until its next run, and over a weekend. */
const refusedBackupDays = 3;

/** Reading and writing from the node's own machine is what a node without a key allows too. */
export const isOpenBesideKey = ({ keyFile, anonymousRoles = [] }: NodeConfig, { host }: HostPort): boolean =>
  keyFile !== undefined && anonymousRoles.some((role) => !isLoopback(host) || (role !== 'read' && role !== 'write'));

/** The remedy that follows the cause is for the client, and would be the same in each entry. */
const causeOf = (reason: string): string => (reason.split(/; |\. /, 1)[0] ?? '').slice(0, textLengthMax);

/** Behind a proxy, all clients have its address. */
function clientText(request: HttpRequest, user: string): string {
  const { clientIP, headers } = summarizeSender(request);
  const program = headers['User-Agent']?.split(' ', 1)[0];
  const behind = headers['X-Forwarded-For'];
  const who = [user, program].filter(Boolean).join(' with ');
  return `${who && `${who} at `}${clientIP}${behind ? ` for ${behind}` : ''}`;
}

export class ClientProblems {
  /** Only while a node with a key has anonymous roles. */
  readonly #anonymous: AnonymousClients | undefined;
  readonly #refusedSenders: RecentClients;
  readonly #losingSenders: RecentClients;
  readonly #refusedBackups: RecentClients;
  readonly #certified: RecentClients;

  constructor(clock: Clock, isOpenBesideKey: boolean) {
    this.#anonymous = isOpenBesideKey ? new AnonymousClients(clock) : undefined;
    this.#refusedSenders = new RecentClients(clock);
    this.#losingSenders = new RecentClients(clock);
    this.#refusedBackups = new RecentClients(clock, refusedBackupDays * dayMs);
    this.#certified = new RecentClients(clock);
  }

  noteNameless({ clientAddress }: HttpRequest, needed: Role, nameless: 'anonymous' | 'certified'): void {
    if (nameless === 'anonymous') this.#anonymous?.note(clientAddress, needed);
    else this.#certified.note(`${clientAddress} (${needed})`);
  }

  noteRefusedSender(request: HttpRequest, user: string, reason: string): void {
    this.#refusedSenders.note(`${clientText(request, user)} (${causeOf(reason)})`);
  }

  /** The node has refused some or all of the data of this request for good. A client has one entry for each code that begins a reason. */
  noteLostData(request: HttpRequest, reason: string): void {
    const client = clientText(request, request.user ?? '');
    this.#losingSenders.note(`${client} (${causeOf(reason)})`, `${client} ${reason.split(':', 1)[0]}`);
  }

  /** `reason`: undefined if it is admitted, which ends the entry of its address. */
  noteBackup(request: HttpRequest, user: string, reason: string | undefined): void {
    const { clientAddress } = request;
    if (reason === undefined) this.#refusedBackups.forget(clientAddress);
    else this.#refusedBackups.note(`${clientText(request, user)} (${causeOf(reason)})`, clientAddress);
  }

  /** These problems name addresses and users, so they are for operators. `olderTokens`: the names of those that are older than the key. */
  problems(olderTokens: () => readonly string[], bypassesTokens: boolean): Problem[] {
    const problems: Problem[] = [];
    const warn = (listed: string, what: string, remedy: string): void => {
      if (listed !== '') problems.push({ level: 'warning', what: `${what}: ${listed}.`, remedy });
    };
    const lately = `In the last ${quietMinutes} minutes,`;
    warn(
      this.#refusedSenders.listed,
      `${lately} writes were refused for the credential or the tenant of these senders`,
      'Give each a token with the role write and its tenant, or stop it. Most senders keep their samples for a while, and send them then.',
    );
    warn(
      this.#losingSenders.listed,
      `${lately} the node refused data of these senders`,
      'Correct each sender, or stop it. For the details, look for write-refused and samples-skipped in the log.',
    );
    warn(
      this.#refusedBackups.listed,
      `In the last ${refusedBackupDays} days, the latest backup, comparison or snapshot of these clients was refused for its credential`,
      'Give each a token from timbala token create NAME --role=backup, or --role=admin for snapshots. Then run it again.',
    );
    if (bypassesTokens) {
      const { listed } = this.#certified;
      const clients = listed && ` ${lately} these came without a token: ${listed}.`;
      problems.push({
        level: 'warning',
        what: `A client with a certificate can leave out its token, and may then read and write.${clients}`,
        remedy:
          'Set timbala.certificate_roles in the web configuration file: [] once all clients have tokens, or [read, write] to keep this.',
      });
    }
    if (!this.#anonymous) return problems;
    warn(
      olderTokens().join(', '),
      'A client without a credential may have created these tokens, because they are older than the key or than release 0.10.0',
      'Before you remove --allow-anonymous, revoke those that you do not know. timbala token list shows their roles.',
    );
    return [...problems, this.#anonymous.problem()];
  }
}
