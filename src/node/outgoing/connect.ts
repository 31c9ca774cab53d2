// Opens a TCP connection to a host by its name. If it has several addresses, a further attempt starts beside those that are slow, and the
// first that succeeds is taken (RFC 8305). Node itself would close the slow attempt, and so never reach a far host.
import { connect, isIP, type Socket, type TcpNetConnectOpts } from 'node:net';
import { hasCode } from '../../base/index.ts';
import { addressesOf } from './names.ts';

const attemptDelayMs = 250;

/** The two families in turn, so that one that is broken costs only one delay. */
function interleaved(addresses: readonly string[]): string[] {
  const { true: first = [], false: second = [] } = Object.groupBy(addresses, (address) =>
    String(isIP(address) === isIP(addresses[0] ?? '')),
  );
  return addresses.flatMap((_, index) => [first[index], second[index]].filter((address) => address !== undefined));
}

/** Rejects with the reason of the signal, or with the error of the look-up or of one attempt. */
export function connectByName(name: string, options: TcpNetConnectOpts, signal: AbortSignal): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const attempts = new Set<Socket>();
  const errors: Error[] = [];
  let waiting: string[] = [];
  let delay: NodeJS.Timeout | undefined;
  const end = (): void => {
    waiting = [];
    clearTimeout(delay);
    signal.removeEventListener('abort', abort);
    for (const socket of attempts) socket.destroy();
  };
  const fail = (error: unknown): void => {
    end();
    reject(error);
  };
  const abort = (): void => fail(signal.reason);
  const attemptNext = (): void => {
    clearTimeout(delay);
    const host = waiting.shift();
    if (host === undefined) {
      // That this machine lacks one of the families says least about the host.
      const telling = errors.find((error) => !hasCode(error, 'ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT'));
      if (attempts.size === 0) fail(telling ?? errors[0]);
      return;
    }
    const socket = connect({ ...options, host });
    const onError = (error: Error): void => {
      attempts.delete(socket);
      errors.push(error);
      attemptNext();
    };
    attempts.add(socket.on('error', onError));
    socket.once('connect', () => {
      attempts.delete(socket.off('error', onError));
      end();
      resolve(socket);
    });
    delay = setTimeout(attemptNext, attemptDelayMs);
  };
  const begin = (addresses: readonly string[]): void => {
    if (signal.aborted) return abort();
    waiting = interleaved(addresses);
    attemptNext();
  };
  signal.addEventListener('abort', abort);
  addressesOf(name).then(begin).catch(fail);
  return promise;
}
