// Some problems name addresses, users or other tenants, so only admins see them. Another reader of the node must still learn that they
// exist. Otherwise the person on call is told that all is well, while a sender is being refused.
import type { Problem } from '../../api/index.ts';

const errorsCountOf = (problems: readonly Problem[]): number =>
  problems.filter(({ level }) => level === 'error').length;

/** One entry for what `all` has beyond `shown`, or none. They are compared by their numbers, because an admin's texts may say more. */
export function traceOfHidden(shown: readonly Problem[], all: readonly Problem[]): Problem[] {
  const count = all.length - shown.length;
  if (count <= 0) return [];
  const subject = count === 1 ? 'problem is' : 'problems are';
  return [
    {
      level: errorsCountOf(all) > errorsCountOf(shown) ? 'error' : 'warning',
      what: `${count}${shown.length > 0 ? ' more' : ''} ${subject} shown only to admins.`,
      remedy: 'Ask an admin, or log in with a token from timbala token create NAME --role=admin.',
    },
  ];
}
