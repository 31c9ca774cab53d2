// Decides at the start whether the options say clearly enough who may use HTTP. A node serves other machines without a credential only if
// it was told to. After an upgrade, it refuses former clients only if it was told to. Each choice that a refusal prints must work.
import { TimbalaError } from '../base/index.ts';
import { type AccessOptions, servesOwnMachine } from './nameless.ts';
import type { Role } from './roles.ts';
import { authenticates, hasLogIn, type WebConfig } from './web-settings.ts';

export interface StartFacts extends AccessOptions {
  /** Undefined if --http-bind-addr is not given. */
  readonly bind: { readonly text: string; readonly port: number; readonly isLoopback: boolean } | undefined;
  /** The data directory is from a release whose HTTP was open by default. */
  readonly isEarlierDirectory: boolean;
  /** A new value of --allow-anonymous must have `peers`. */
  readonly needsPlainPeers: boolean;
}

/** Why this web configuration file can't be used with these roles of --allow-anonymous. Undefined if it can. */
export const logInConflict = (web: WebConfig, anonymousRoles: readonly Role[] = []): string | undefined =>
  hasLogIn(web) && anonymousRoles.length > 0
    ? `--allow-anonymous would let anyone past the log-in of the web configuration file; remove ${anonymousRoles.join()} from that flag`
    : undefined;

const refusal = (what: string, ...lines: readonly string[]): TimbalaError =>
  new TimbalaError('ACCESS_NOT_CHOSEN', [what, ...lines].join('\n  '));

/** Throws ACCESS_NOT_CHOSEN. */
export function checkStart(facts: StartFacts): void {
  const { web, hasKey, anonymousRoles, bind, isEarlierDirectory } = facts;
  const conflict = logInConflict(web, anonymousRoles);
  if (conflict) throw refusal(conflict);
  if (authenticates(web)) return isEarlierDirectory ? demandAdmin(web) : undefined;
  const createKey = 'Run timbala key create FILE first. Clients then need tokens from timbala token create';
  if (anonymousRoles?.length === 0 && !hasKey)
    throw refusal(`with --allow-anonymous=none, nobody could get in; add --key-file=FILE. ${createKey}`);
  if (anonymousRoles) return;
  const allow = `--allow-anonymous=${facts.needsPlainPeers ? 'peers,' : ''}`;
  const loopback = `--http-bind-addr=localhost:${bind?.port ?? 9080} serves only this machine`;
  if (isEarlierDirectory && (hasKey || !bind?.isLoopback)) {
    throw refusal(
      'this data directory is from a release that served HTTP clients without a credential, which this one would refuse. ' +
        'Nothing was changed. Choose one:',
      `${allow}admin serves anyone, as before. docs/operating/log-in.md shows how to close the node later`,
      hasKey ? `${allow}none refuses them now. Senders without a token lose their samples` : loopback,
    );
  }
  if (hasKey || !bind || bind.isLoopback) return;
  throw refusal(
    `anyone who reaches ${bind.text} could read and write. Choose one:`,
    `--key-file=FILE asks for a credential. ${createKey}`,
    `${allow}read,write lets anyone read and write, but not delete`,
    loopback,
  );
}

/** Users without a role were admins, and the file may have no other. */
function demandAdmin({ users, roles, tokens, oidc, placeOf }: WebConfig): void {
  const roleless = [...users.keys()].filter((name) => !roles.has(name));
  const given = [...roles.values(), ...[...tokens, ...(oidc?.grants ?? [])].map((each) => each.roles)];
  if (roleless.length === 0 || given.some((each) => each.includes('admin'))) return;
  const what =
    'a user without a role is no longer an admin, so nobody would be one. Nothing was changed. Add these lines to ' +
    `${placeOf(['timbala', 'roles'])}, and write [read] or [write] for each user that needs no more:`;
  const lines = roleless.map((name) => `    ${/^[a-z]\w*$/i.test(name) ? name : JSON.stringify(name)}: [admin]`);
  throw new TimbalaError('ACCESS_NOT_CHOSEN', [what, 'timbala:', '  roles:', ...lines].join('\n'));
}

/** The fields of the first line of the log. */
export function whoCanConnect(options: AccessOptions): { readonly who: string; readonly remedy: string } {
  const { web, hasKey, anonymousRoles = [] } = options;
  if (servesOwnMachine(options))
    return {
      who: 'only programs on this machine, which read and write without a credential; commands that can read the data directory are admins',
      remedy: 'to let others in, run timbala key create FILE, and restart with --key-file=FILE',
    };
  const ways = [
    anonymousRoles.length > 0 && `anyone who reaches the port, as ${anonymousRoles.join(' and ')}`,
    hasKey && 'commands with the key',
    'clients with a token',
    hasLogIn(web) ? 'the users of the web configuration file' : authenticates(web) && 'all with a verified certificate',
  ];
  return {
    who: ways.filter(Boolean).join('; '),
    remedy: 'to let a client in, run timbala token create NAME --role=ROLE',
  };
}
