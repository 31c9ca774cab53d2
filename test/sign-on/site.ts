// A node below a path, its provider, and the requests that a browser would send to both.
import assert from 'node:assert/strict';
import { after } from 'node:test';
import { startTestNode } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { freeAddress } from '../support/ports.ts';
import { clientSecret, TestProvider } from './provider.ts';

const scratch = new Scratch();
const address = await freeAddress();
export const site = `http://${address}/metrics-store/`;
export const provider = await TestProvider.start(`${site}oidc-callback`);
export const login = { client_id: 'browser', client_secret: clientSecret };
export const writeFile = (oidc: object = {}, top: object = {}): string =>
  scratch.write('web.yml', { ...top, timbala: { oidc: provider.settings({ login, ...oidc }) } });
export const { node, log } = await startTestNode(undefined, {
  'http-bind-addr': address,
  'web-external-url': site,
  'web-config-file': writeFile(),
});
after(() => Promise.all([node.close(), provider.stop()]));

export async function withFile(work: () => Promise<void>, ...changes: Parameters<typeof writeFile>): Promise<void> {
  const reload = (...given: typeof changes): Promise<void> => (writeFile(...given), node.reload());
  await reload(...changes);
  await work().finally(reload);
}

export class Browser {
  readonly cookies = new Map<string, string>();

  async open(url: string | URL, init: RequestInit = {}): Promise<Response> {
    const cookie = Array.from(this.cookies, (pair) => pair.join('=')).join('; ');
    const response = await fetch(url, { ...init, headers: { cookie }, redirect: 'manual' });
    for (const line of response.headers.getSetCookie()) {
      const [, name = '', value = ''] = /^(.*?)=([^;]*)/.exec(line) ?? [];
      if (value === '') this.cookies.delete(name);
      else this.cookies.set(name, value);
    }
    return response;
  }

  /** Logs in at the provider, and returns the URL of the callback. `changed`: parameters of the request to the provider. */
  async untilCallback(account = 'shop', to = 'query', changed: Record<string, string> = {}): Promise<URL> {
    let url = new URL(`${site}oidc-login?${new URLSearchParams({ to })}`);
    while (!url.href.startsWith(`${site}oidc-callback`)) {
      if (url.pathname === '/auth')
        for (const [name, value] of Object.entries(changed)) url.searchParams.set(name, value);
      const response = await this.open(
        url,
        url.pathname.startsWith('/interaction/') ? { method: 'POST', body: `account=${account}` } : {},
      );
      url = new URL(response.headers.get('location') ?? assert.fail(await response.text()), url);
    }
    return url;
  }

  async user(): Promise<string> {
    const response = await this.open(`${site}api/v1/status/user`);
    return `${response.status} ${await response.text()}`;
  }

  async assertFails(callback: URL, expected: RegExp): Promise<void> {
    const response = await this.open(callback);
    assert.equal(response.headers.get('location'), null);
    assert.match(`${response.status} ${/role="alert">(.*)<\/p>/.exec(await response.text())?.[1]}`, expected);
    assert.equal(this.sessionName, undefined);
  }

  get sessionName(): string | undefined {
    return this.cookies.keys().find((name) => name.startsWith('timbala-session'));
  }
}

export async function loggedIn(account = 'shop'): Promise<Browser> {
  const browser = new Browser();
  assert.equal((await browser.open(await browser.untilCallback(account))).status, 303);
  return browser;
}
