// StreamingClient.get. It listens to events, because a stream with an iterator would cost more than reading a usual scrape.
import type { IncomingMessage } from 'node:http';
import { hasCode, hourMs, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { StreamingClient } from '../../ports/index.ts';
import { explainedFailure, networkReason } from './failures.ts';
import { proxyFor, through } from './proxies.ts';
import { startRequest } from './request.ts';

export const streamedGet: StreamingClient['get'] = (url, options, signal, listener) =>
  new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const proxy = options.proxy && proxyFor(url, options.proxy, process.env, 'HTTP_NOT_SENT');
    const sent = startRequest(
      url,
      { method: options.method, headers: options.headers, idleMs: hourMs, isLenient: true },
      { tls: options.tls, proxy, socketPath: options.socketPath, isKept: true },
    );
    let received: IncomingMessage | undefined;
    const end = (error: unknown): void => {
      reject(error);
      sent.destroy();
    };
    const fail = (cause: unknown): void => {
      reportIfBug(cause);
      const text = received
        ? `the response was cut off: ${networkReason(cause)}`
        : explainedFailure(cause, url.protocol);
      end(new TimbalaError('HTTP_NOT_SENT', `${text}${through(proxy)}`, { cause }));
    };
    const guarded =
      <Argument>(listen: (argument: Argument) => unknown) =>
      (argument: Argument): void => {
        try {
          listen(argument);
        } catch (error) {
          end(error);
        }
      };
    const abort = (): void => end(signal.reason);
    signal.addEventListener('abort', abort);
    sent.on('close', () => {
      signal.removeEventListener('abort', abort);
      // Node reports no error for an answer that changes the protocol.
      if (!received) fail('the connection was closed without a response');
    });
    sent.on('finish', () => !sent.socket?.destroyed && listener.onSent?.());
    sent.on('error', (error) => {
      // The server may close an idle connection at the moment in which it is used again.
      const isRepeated = sent.reusedSocket && !received && !signal.aborted && hasCode(error, 'ECONNRESET');
      if (isRepeated) resolve(streamedGet(url, options, signal, listener));
      // What follows a whole answer only ends the connection.
      else if (!received?.complete) fail(error);
    });
    sent.on(
      'response',
      guarded((answer) => {
        received = answer;
        answer.on('error', fail).on('end', resolve);
        if (listener.onHead(answer.statusCode ?? 0, (name) => String(answer.headers[name] ?? '')))
          return answer.on('data', guarded(listener.onData));
        resolve();
        return sent.destroy();
      }),
    );
    sent.end();
  });
