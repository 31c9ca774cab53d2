// Logs refused logins and tokens. Anyone can cause them, so the rate of lines is bounded. A client that tries again and again gets one line
// a minute, and so hides no other.
import { summarizeSender } from '../../api/index.ts';
import type { RefusedCredential } from '../../access/index.ts';
import type { Clock, HttpRequest, Log, LogFields } from '../../ports/index.ts';
import { JoinedLines } from '../common/joined-lines.ts';

const linesPerMinuteMax = 60;
const textLengthMax = 300;

export class RefusalLog {
  readonly #lines: JoinedLines<LogFields & { readonly requestsCount: number }>;

  constructor(clock: Clock, log: Log) {
    this.#lines = new JoinedLines(clock, {
      join: (earlier, later) => ({ ...later, requestsCount: earlier.requestsCount + later.requestsCount }),
      write: (fields) => log.warn('access-refused', fields),
    });
  }

  note(request: HttpRequest, { user, reason }: RefusedCredential): void {
    const sender = summarizeSender(request, user);
    const key = JSON.stringify([sender.clientIP, sender.headers['X-Forwarded-For'], user, reason]);
    const fields = {
      path: request.path.slice(0, textLengthMax),
      reason: reason.slice(0, textLengthMax),
      ...sender,
      requestsCount: 1,
    };
    if (this.#lines.hasRoomFor(key, linesPerMinuteMax)) this.#lines.add(key, fields);
    else this.#lines.add('', { ...fields, isOfSeveralClients: true });
  }

  close(): void {
    this.#lines.close();
  }
}
