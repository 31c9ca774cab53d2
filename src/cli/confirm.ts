// The question that a command asks before it destroys something.
import { TimbalaError } from '../base/index.ts';

export interface ConfirmPorts {
  readonly print: (text: string) => void;
  /** Resolves with the line that is typed. Undefined: there is no terminal. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
}

/** `deed`: what is asked for, such as `remove these objects`. Throws COMMAND_INVALID with `refusal` unless the user agrees. */
export async function demandYes({ ask }: ConfirmPorts, deed: string, refusal: string): Promise<void> {
  if (!ask) throw new TimbalaError('COMMAND_INVALID', `${refusal}; add --yes to ${deed}`);
  const answer = await ask(`${deed.charAt(0).toUpperCase()}${deed.slice(1)}? [y/N] `);
  if (!/^y(?:es)?$/i.test(answer.trim())) throw new TimbalaError('COMMAND_INVALID', refusal);
}
