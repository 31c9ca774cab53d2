// Finds a token in the web configuration files of all members. A revocation can't reach into those files, so it must name them.
import type { WebConfig } from '../../access/index.ts';
import { list, type Members, struct, text } from '../../cluster/members/index.ts';

/** The reply has the file and the line of each token that has this name, or one of these hashes. */
export const fileTokensQuestion = {
  kind: 'read',
  topic: 'file-tokens',
  isSlow: false,
  request: struct({ name: text, hashes: list(text) }),
  reply: struct({ places: list(text) }),
} as const;

interface SoughtToken {
  readonly name: string;
  readonly hashes: readonly string[];
}

export interface FoundInFiles {
  /** A clause for each entry, with its member, file and line. */
  readonly places: readonly string[];
  /** These members have not responded. */
  readonly uncheckedMembers: readonly string[];
}

export class FileTokens {
  readonly #members: Members;
  readonly #file: () => WebConfig;

  constructor(members: Members, file: () => WebConfig) {
    this.#members = members;
    this.#file = file;
    members.answer(fileTokensQuestion, async (sought) => ({ places: this.#ownPlacesOf(sought) }));
  }

  #ownPlacesOf({ name, hashes }: SoughtToken): string[] {
    const { tokens, placeOf } = this.#file();
    return tokens.flatMap((token, index) =>
      token.name === name || hashes.includes(token.sha256) ? placeOf(['timbala', 'tokens', `${index}`]) : [],
    );
  }

  async find(sought: SoughtToken): Promise<FoundInFiles> {
    const { replies } = await this.#members.gather(fileTokensQuestion, sought);
    const checked = new Set(replies.map(([member]) => member));
    const elsewhere = replies.flatMap(([member, { places }]) => places.map((place) => `${member} has it in ${place}`));
    return {
      places: [...this.#ownPlacesOf(sought).map((place) => `this node has it in ${place}`), ...elsewhere],
      uncheckedMembers: this.#members.roster()?.others.filter((member) => !checked.has(member)) ?? [],
    };
  }
}
