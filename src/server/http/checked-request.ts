// A request as its handler gets it: with its caller, and with a body that counts in a BodyRoom from its first byte until its answer begins.
import type { Span } from '../../base/index.ts';
import { onlyTenant } from '../../model/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import type { HeldBody } from '../common/body-room.ts';
import type { Caller } from '../tenants/choice.ts';
import type { AdmittedRequest } from './admitted-requests.ts';

export interface RequestTerms {
  readonly caller: Caller;
  /** Undefined for a public route, and for a refused request. */
  readonly admitted: AdmittedRequest | undefined;
  readonly span?: Span | undefined;
  /** Throws if there is no room for the body. */
  enter(lengthBytes: number): HeldBody;
  onBody?(body: Uint8Array): void;
}

export class CheckedRequest implements HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly parameters: HttpRequest['parameters'];
  readonly queryText: string;
  readonly contentLength: number | undefined;
  readonly clientAddress: string;
  readonly hasVerifiedCertificate: boolean | undefined;
  readonly user: string;
  readonly tenants: Caller['tenants'];
  readonly tenant: string | undefined;
  readonly permitted: Caller['permitted'];
  readonly isBound: boolean;
  readonly isOperator: boolean;
  readonly isAdmin: boolean;
  readonly mayImport: boolean;
  readonly mayCreateTokens: boolean;
  readonly span: Span | undefined;
  readonly #request: HttpRequest;
  readonly #terms: RequestTerms;
  #held: HeldBody | undefined;

  constructor(request: HttpRequest, terms: RequestTerms) {
    const { caller } = terms;
    ({
      method: this.method,
      path: this.path,
      parameters: this.parameters,
      queryText: this.queryText,
      contentLength: this.contentLength,
      clientAddress: this.clientAddress,
      hasVerifiedCertificate: this.hasVerifiedCertificate,
    } = request);
    ({ user: this.user, tenants: this.tenants, isBound: this.isBound, isOperator: this.isOperator } = caller);
    ({ isAdmin: this.isAdmin, mayImport: this.mayImport, mayCreateTokens: this.mayCreateTokens } = caller);
    this.tenant = onlyTenant(caller.tenants);
    this.permitted = caller.permitted;
    this.span = terms.span;
    this.#request = request;
    this.#terms = terms;
  }

  header(name: string): string | undefined {
    return this.#request.header(name);
  }

  /** A client whose access ends counts as gone. */
  onDisconnect(callback: () => void): void {
    let isCalled = false;
    const once = (): void => {
      if (isCalled) return;
      isCalled = true;
      callback();
    };
    this.#request.onDisconnect(once);
    this.#terms.admitted?.onEnd(once);
  }

  async readBody<Buffer extends Uint8Array>(bytesMax: number, allocate: (bytes: number) => Buffer): Promise<Buffer> {
    const { admitted, enter, onBody } = this.#terms;
    this.#held = enter(Math.min(this.contentLength ?? 0, bytesMax));
    const body = await this.#request.readBody(bytesMax, allocate, this.#held);
    // A client could otherwise begin a request, and send its last byte minutes after a revocation.
    if (admitted?.reviewed) await admitted.demandAccess();
    onBody?.(body);
    return body;
  }

  release(): void {
    this.#held?.release();
  }
}
