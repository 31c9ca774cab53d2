// The stored tokens of a cluster: it creates and revokes them, and gives the gate their list (docs/formats/documents.md).
import {
  type ApiToken,
  apiTokenOf,
  blankRemedy,
  blankTokensIn,
  type Signer,
  type StoredToken,
  type StoredTokens,
  tokenChange,
  tokensIn,
  type WebConfig,
} from '../../access/index.ts';
import { fallBackTo, secondMs, TimbalaError } from '../../base/index.ts';
import type { Members } from '../../cluster/members/index.ts';
import {
  type DocumentSet,
  type DocumentSpread,
  factChange,
  factsBelow,
  hasFact,
  tokenDocumentName,
} from '../../documents/index.ts';
import { type Clock, type Hashes, waitAtMost } from '../../ports/index.ts';
import { FileTokens } from './file-tokens.ts';

/** Longer than a member that hangs can delay the exchange of documents, and well below the timeouts of senders. */
const catchUpMsMax = 10 * secondMs;

export interface TokenSpread extends DocumentSpread {
  levelAll(): Promise<boolean>;
  missedByLeveling(): Promise<string[]>;
}

/** What the node's files say now. */
export interface TokenSetting {
  readonly file: WebConfig;
  /** Undefined without a key. */
  readonly signer: Signer | undefined;
}

export interface TokenServiceOptions {
  readonly clock: Clock;
  readonly hashes: Hashes;
  readonly documents: DocumentSet;
  readonly members: Members;
  /** Undefined on a single node. Throws CLUSTER_NOT_JOINED. */
  readonly others: (() => TokenSpread) | undefined;
  /** Whether the start of the node has got the documents of other members. */
  hasHeardOthers(): boolean;
  setting(): TokenSetting;
}

export interface Revocation {
  /** The members that still accept the token, because they have not responded. */
  readonly missedBy: readonly string[];
  /** The members whose web configuration file may have it. */
  readonly uncheckedMembers: readonly string[];
}

export class TokenService implements StoredTokens {
  onChange: () => void = () => {};
  readonly #options: TokenServiceOptions;
  readonly #files: FileTokens;
  #accepted: readonly ApiToken[] | undefined;
  #hasCaughtUp = false;
  #asking: Promise<unknown> | undefined;

  constructor(options: TokenServiceOptions) {
    this.#options = options;
    this.#files = new FileTokens(options.members, () => options.setting().file);
    options.documents.onChange(() => {
      this.#accepted = undefined;
      this.onChange();
    });
  }

  get stored(): StoredToken[] {
    return tokensIn(this.#options.documents.all);
  }

  get accepted(): readonly ApiToken[] {
    return (this.#accepted ??= this.stored.map(apiTokenOf));
  }

  get areCurrent(): boolean {
    return !this.#options.others || this.#hasCaughtUp || this.#options.hasHeardOthers();
  }

  /** It does not rely on the start of the node, which may have reached nobody, and never asks if the member is leaving. */
  async catchUp(): Promise<boolean> {
    const { clock, others } = this.#options;
    if (!others || this.areCurrent) return true;
    this.#asking ??= Promise.try(() => others().levelAll())
      .catch(fallBackTo(false))
      .then((isHeard) => (this.#hasCaughtUp = isHeard))
      .finally(() => (this.#asking = undefined));
    await waitAtMost(clock, catchUpMsMax, this.#asking);
    return this.areCurrent;
  }

  /** The names of the tokens that a client without a credential may have created. Empty without a key. */
  olderThanKey(): string[] {
    const { documents, setting } = this.#options;
    const { signer } = setting();
    const isSigned = ({ sha256 }: ApiToken): boolean =>
      signer?.signatures(sha256).some((signature) => hasFact(documents, `signed-token/${signature}`)) ?? true;
    return this.accepted.flatMap((token) => (isSigned(token) ? [] : token.name));
  }

  #spread(change: () => Promise<void>): Promise<void> {
    const { others } = this.#options;
    return others ? others().spread(change) : change();
  }

  /** The same request may be sent again. Throws TOKEN_INVALID, TOKEN_EXISTS and DOCUMENTS_UNAVAILABLE. */
  async create(token: StoredToken, creator: string): Promise<void> {
    const { documents, hashes, setting } = this.#options;
    if (blankTokensIn([token], hashes).length > 0)
      throw new TimbalaError(
        'TOKEN_INVALID',
        `this is the hash of an empty secret; nothing was changed. ${blankRemedy}`,
      );
    const change = tokenChange(token.name, token);
    const demandNoOther = (): void => {
      const isTaken = ![change.text, ''].includes(documents.get(change.name)?.text ?? '');
      const twin = this.accepted.find(({ name, sha256 }) => name !== token.name && sha256 === token.sha256);
      if (twin) throw new TimbalaError('TOKEN_EXISTS', `the token ${twin.name} has this secret already`);
      const remedy = "To change a client's token, create one under another name, and then revoke the first";
      if (isTaken) throw new TimbalaError('TOKEN_EXISTS', `there is a token ${token.name} already. ${remedy}`);
    };
    // A stranger who has an older token must not be able to trade it for one that looks trustworthy.
    const signature = this.olderThanKey().includes(creator) ? undefined : setting().signer?.sign(token.sha256);
    const changes = signature === undefined ? [change] : [change, factChange(`signed-token/${signature}`)];
    await this.#spread(() => documents.change(() => (demandNoOther(), changes)));
    // Another member may have given away the name at the same time, and won.
    demandNoOther();
  }

  /** A revoked token may be revoked again. Throws TOKEN_NOT_FOUND, DOCUMENTS_UNAVAILABLE, and TOKEN_IN_FILE after it has revoked it. */
  async revoke(name: string): Promise<Revocation> {
    const { documents, others } = this.#options;
    let hashes: readonly string[] = [];
    await this.#spread(async () => {
      const what = `there is no token ${JSON.stringify(name)}; see timbala token list, and timbala.tokens in the web configuration file`;
      if (!documents.get(tokenDocumentName(name))) throw new TimbalaError('TOKEN_NOT_FOUND', what);
      const sha256 = this.accepted.find((token) => token.name === name)?.sha256;
      // The hash is kept, so that a repeated command finds the token in a file too.
      hashes = sha256 === undefined ? factsBelow(documents, `revoked-token/${name}/`) : [sha256];
      await documents.change(() => [
        tokenChange(name),
        ...hashes.map((each) => factChange(`revoked-token/${name}/${each}`)),
      ]);
    });
    const [missedBy = [], { places, uncheckedMembers }] = await Promise.all([
      others?.().missedByLeveling(),
      this.#files.find({ name, hashes }),
    ]);
    if (places.length === 0) return { missedBy, uncheckedMembers };
    const unchecked = uncheckedMembers.length > 0 ? `, and check the files of ${uncheckedMembers.join(', ')}` : '';
    throw new TimbalaError(
      'TOKEN_IN_FILE',
      `the stored token ${name} is revoked, but a web configuration file still admits a token with its secret or its name: ` +
        `${places.join('; ')}. Remove it there${unchecked}. If it is the file's only login, restart the node with --key-file`,
    );
  }
}
