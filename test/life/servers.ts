// The servers that nodes call: targets and an Alertmanager. Like web.ts, they need no sockets and no real time.
import { TimbalaError } from '../../src/base/index.ts';
import { type Clock, type HttpClient, sleep, type StreamingClient } from '../../src/ports/index.ts';

export const alertmanagerHost = 'alertmanager:9093';
const latencyMs = 5;

export interface ReceivedAlert {
  readonly atMs: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly isFiring: boolean;
}

const refused = (): Error => new TimbalaError('HTTP_NOT_SENT', 'connection refused');

export class OtherServers {
  /** By address: what a target answers to a request from this machine. Any other address refuses connections. */
  readonly targets = new Map<string, (from: string) => string>();
  /** All that the Alertmanager has got, in order. */
  readonly alerts: ReceivedAlert[] = [];
  readonly #clock: Clock;

  /** `clock` has the right time. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The requests of a process end with the timers of its clock. */
  clientOf(host: string, processClock: Clock): HttpClient & StreamingClient {
    return {
      get: async (url, _options, signal, listener) => {
        await sleep(processClock, latencyMs);
        signal.throwIfAborted();
        const answer = this.targets.get(url.host);
        if (!answer) throw refused();
        listener.onSent?.();
        listener.onHead(200, (name) => (name === 'content-type' ? 'text/plain; version=0.0.4' : ''));
        listener.onData(Buffer.from(answer(host)));
      },
      post: async (url, _type, body) => {
        await sleep(processClock, latencyMs);
        if (url !== `http://${alertmanagerHost}/api/v2/alerts`) throw refused();
        const atMs = this.#clock.nowMs();
        for (const { labels, endsAt } of JSON.parse(String(body)) as {
          labels: ReceivedAlert['labels'];
          endsAt: string;
        }[])
          this.alerts.push({ atMs, labels, isFiring: Date.parse(endsAt) > atMs });
        return { status: 200, headers: {}, body: '' };
      },
      lookUp: () => Promise.reject(new TimbalaError('DNS_FAILED', 'a life has no names')),
    };
  }
}
