// A web configuration file with every kind of binding, and requests as each of its users.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { hashSync } from 'bcryptjs';
import { oneSample, writeBody, writeHeaders } from '../fixtures/server/node.ts';

const member = ['read', 'write', 'rules'];
/** Each is a token, whose secret is its name, and a user with this password. */
const callers = {
  shop: { roles: ['admin'], tenants: ['shop'] },
  search: { roles: ['admin'], tenants: ['search'] },
  both: { roles: ['admin'], tenants: ['shop', 'search'] },
  proxy: { roles: member, tenants: ['*'] },
  sender: { roles: ['write'], tenants: ['shop', 'search'] },
  root: { roles: ['admin'], tenants: ['*'] },
  operator: { roles: ['admin'], tenants: undefined },
  unbound: { roles: member, tenants: undefined },
};
export type CallerName = keyof typeof callers;

const entries = Object.entries(callers);
const byName = (valueOf: (name: string, caller: (typeof entries)[number][1]) => unknown): object =>
  Object.fromEntries(entries.map(([name, caller]) => [name, valueOf(name, caller)]));

export const webConfig = JSON.stringify({
  basic_auth_users: byName((name) => hashSync(name, 4)),
  timbala: {
    roles: byName((_, { roles }) => roles),
    tenants: byName((_, { tenants }) => tenants),
    tokens: entries.map(([name, caller]) => ({
      name,
      sha256: createHash('sha256').update(name).digest('hex'),
      ...caller,
    })),
  },
});

export interface Answer {
  readonly status: number;
  /** Each byte is one character. */
  readonly text: string;
}

type Form = Readonly<Record<string, string | number>>;

export class Client {
  readonly #url: string;
  readonly #headers: Readonly<Record<string, string>>;

  /** Without a name, for a node without a log-in. */
  constructor(url: string, name?: CallerName, tenant?: string) {
    this.#url = url;
    this.#headers = { ...(name && { authorization: `Bearer ${name}` }), ...(tenant && { 'x-scope-orgid': tenant }) };
  }

  fetch(
    path: string,
    init: Pick<RequestInit, 'method' | 'body'> & { readonly headers?: object } = {},
  ): Promise<Response> {
    return fetch(this.#url + path, { ...init, headers: { ...this.#headers, ...init.headers }, redirect: 'manual' });
  }

  async send(...request: Parameters<Client['fetch']>): Promise<Answer> {
    const response = await this.fetch(...request);
    return { status: response.status, text: Buffer.from(await response.arrayBuffer()).toString('latin1') };
  }

  get(path: string, form: Form = {}): Promise<Answer> {
    return this.send(`/api/v1/${path}?${textOf(form)}`);
  }

  post(path: string, form: Form = {}): Promise<Answer> {
    return this.send(`/api/v1/${path}?${textOf(form)}`, { method: 'POST' });
  }

  async data<Data>(path: string, form: Form = {}): Promise<Data> {
    const { status, text } = await this.get(path, form);
    assert.equal(status, 200, text);
    return (JSON.parse(text) as { data: Data }).data;
  }

  write(labels: Readonly<Record<string, string>>, value: number, timeMs = Date.now() - 1000): Promise<Answer> {
    const body = writeBody([oneSample(labels, timeMs, value)]);
    return this.send('/api/v1/write', { method: 'POST', headers: writeHeaders, body });
  }

  /** Each series as its value, after its tenant if the answer shows one. Sorted. */
  async values(query: string): Promise<string[]> {
    const { result } = await this.data<{ result: { metric: Record<string, string>; value: [number, string] }[] }>(
      'query',
      { query },
    );
    return result.map(({ metric, value }) => [metric['__tenant__'], value[1]].filter(Boolean).join(' ')).sort();
  }

  setDocument(name: string, content: unknown): Promise<Answer> {
    const body = JSON.stringify({ documents: [{ name, text: JSON.stringify(content) }] });
    return this.send('/api/v1/documents', { method: 'POST', body });
  }
}

export const textOf = (form: Form): string =>
  String(new URLSearchParams(Object.entries(form).map(([name, value]): [string, string] => [name, String(value)])));

/** Such as `403 TENANT_REFUSED`, or only the status. */
export const outcome = ({ status, text }: Answer): string =>
  [status, status >= 400 && /[A-Z]+(?:_[A-Z]+)+(?=: )/.exec(text)?.[0]].filter(Boolean).join(' ');
