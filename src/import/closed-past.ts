// Stops an import before its first sample if the node would skip a part of it, because the user lacks the role `import`.
import { TimbalaError, timeText } from '../base/index.ts';
import type { ClosedPast } from '../model/index.ts';
import { hasSampleBefore, unwrapSnappy } from '../wire/index.ts';
import type { SendWrite } from './requests.ts';

export function tooOld({ beforeMs, reason }: ClosedPast, source: string): TimbalaError {
  const what = `${source} has samples before ${timeText(beforeMs)}. They are ${reason}. Nothing was sent`;
  return new TimbalaError(
    'IMPORT_REFUSED',
    `${what}. An operator makes a token with timbala token create NAME --role=import,read`,
  );
}

/** For a source that does not tell its times: it is read once with this in place of the node. Throws IMPORT_REFUSED. */
export const checkingAge =
  (closed: ClosedPast, source: string): SendWrite =>
  async (body, version = 1) => {
    if (hasSampleBefore(unwrapSnappy(body, Infinity), version, closed.beforeMs)) throw tooOld(closed, source);
  };
