// Calls between threads over an ordered channel, in both directions. A call has one argument and one result. Errors
// keep their code and fields. Buffers are moved without a copy if they are named in `transfer`.
import { reportIfBug } from './bugs.ts';
import { codeOf, type ErrorFields, errorFields, receivedCode, TimbalaError } from './errors.ts';

/** The methods of a channel that calls need. Channel of ports/workers.ts has them. */
export interface MessageChannelLike<Transferable = unknown> {
  post(message: unknown, transfer?: readonly Transferable[]): void;
  onMessage(handler: (message: unknown) => void): void;
}

// Arguments are not checked at run time, because both ends are compiled together.
type Handler = (argument: never) => unknown;
export type Handlers = Readonly<Record<string, Handler>>;

type Message =
  | { readonly kind: 'call'; readonly id: number; readonly method: string; readonly argument: unknown }
  | { readonly kind: 'notice'; readonly method: string; readonly argument: unknown }
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'error'; readonly id: number; readonly code: string; readonly fields: ErrorFields };

/** A result with the buffers that are transferred to the caller. */
export class Transferred<Value> {
  readonly value: Value;
  readonly transfer: readonly unknown[];

  constructor(value: Value, transfer: readonly unknown[]) {
    this.value = value;
    this.transfer = transfer;
  }
}

type Result<Method> = Method extends (argument: never) => infer R
  ? Awaited<R> extends Transferred<infer Value>
    ? Value
    : Awaited<R>
  : never;
type Argument<Method> = Method extends (argument: infer A) => unknown ? A : never;

/** The handlers for `Methods`. Results may be promises, or `Transferred`. */
export type Served<Methods extends Handlers> = {
  readonly [Name in keyof Methods]: (
    argument: Parameters<Methods[Name]>[0],
  ) =>
    | ReturnType<Methods[Name]>
    | Promise<Awaited<ReturnType<Methods[Name]>>>
    | Promise<Transferred<Awaited<ReturnType<Methods[Name]>>>>
    | Transferred<Awaited<ReturnType<Methods[Name]>>>;
};

/** One end of a channel. It serves `handlers` and calls those of the other end, which have the type `Remote`. */
export class RpcPeer<Remote extends Handlers> {
  readonly #channel: MessageChannelLike;
  readonly #pending = new Map<number, { resolve(value: unknown): void; reject(error: unknown): void }>();
  readonly #handlers: Handlers;
  #nextId = 1;
  #closed: TimbalaError | undefined;

  constructor(channel: MessageChannelLike, handlers: Handlers = {}) {
    this.#channel = channel;
    this.#handlers = handlers;
    channel.onMessage((message) => this.#receive(message as Message));
  }

  call<Method extends keyof Remote & string>(
    method: Method,
    argument: Argument<Remote[Method]>,
    transfer: readonly unknown[] = [],
  ): Promise<Result<Remote[Method]>> {
    if (this.#closed) return Promise.reject(this.#closed);
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve: resolve as (value: unknown) => void, reject });
      this.#channel.post({ kind: 'call', id, method, argument } satisfies Message, transfer);
    });
  }

  /** A call without an answer. If it fails, the other end must report the error. */
  notify<Method extends keyof Remote & string>(
    method: Method,
    argument: Argument<Remote[Method]>,
    transfer: readonly unknown[] = [],
  ): void {
    if (this.#closed) return;
    this.#channel.post({ kind: 'notice', method, argument } satisfies Message, transfer);
  }

  /** Fails all open and all later calls with RPC_CLOSED, because the other end has ended. */
  close(reason: string): void {
    this.#closed = new TimbalaError('RPC_CLOSED', reason);
    for (const { reject } of this.#pending.values()) reject(this.#closed);
    this.#pending.clear();
  }

  #receive(message: Message): void {
    if (message.kind === 'call') {
      void this.#answer(message.id, message.method, message.argument);
    } else if (message.kind === 'notice') {
      this.#handler(message.method)(message.argument as never);
    } else {
      const pending = this.#pending.get(message.id);
      this.#pending.delete(message.id);
      if (message.kind === 'result') pending?.resolve(message.value);
      else pending?.reject(new TimbalaError(receivedCode(message.code), message.fields));
    }
  }

  #handler(method: string): Handler {
    const handler = this.#handlers[method];
    if (!handler) throw new TimbalaError('RPC_UNKNOWN_METHOD', method);
    return handler;
  }

  async #answer(id: number, method: string, argument: unknown): Promise<void> {
    try {
      const result = await this.#handler(method)(argument as never);
      if (result instanceof Transferred) {
        this.#channel.post({ kind: 'result', id, value: result.value } satisfies Message, result.transfer);
      } else {
        this.#channel.post({ kind: 'result', id, value: result } satisfies Message);
      }
    } catch (error) {
      reportIfBug(error);
      const code = codeOf(error);
      this.#channel.post({ kind: 'error', id, code, fields: errorFields(error) } satisfies Message);
    }
  }
}
