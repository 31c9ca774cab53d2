// The log-in page: plain HTML in one file, which also works without its script. Text from a request or a provider appears only escaped.
import { matchersOf, type Permitted } from '../model/index.ts';
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import { ApiError, errorAnswer, successAnswer, toApiError } from './errors.ts';
import { Parameters, readChangeParameters } from './parameters.ts';

/** The login of browsers at an OpenID Connect provider. Both steps throw ApiError. `to` is the wanted page; undefined if it is too long. */
export interface ProviderLogIn {
  readonly name: string;
  /** The folder of the log-in page, as the provider knows it. */
  readonly siteUrl: URL;
  begin(to: string | undefined): Promise<{ readonly location: string; readonly cookies: readonly string[] }>;
  /** `request` is that of the callback. */
  end(request: HttpRequest): Promise<{ readonly to: string | undefined; readonly cookies: readonly string[] }>;
}

interface LoggedIn {
  readonly name: string;
  readonly displayName?: string;
  readonly roles: readonly string[];
  readonly permitted?: Permitted | undefined;
}

export interface LogInControl {
  /** False: anyone who can connect may do everything. */
  isOn(): boolean;
  /** False: anyone who can connect has this role. */
  isNeededFor(role: 'read' | 'write' | 'backup' | 'rules' | 'admin'): boolean;
  hasPasswords(): boolean;
  hasTokens(): boolean;
  /** Undefined unless browsers can log in at a provider. */
  provider(): ProviderLogIn | undefined;
  /** Returns the cookies to set. Undefined: the name or the password is wrong. */
  logIn(user: string, password: string, request: HttpRequest): Promise<readonly string[] | undefined>;
  /** Returns the cookies to set. */
  logOut(request: HttpRequest): Promise<readonly string[]>;
  /** The reason to refuse a request from a page of another origin. Undefined: it is accepted. */
  originRefusal(request: HttpRequest): string | undefined;
  /** Why the browser's earlier login is no longer valid. Undefined if it has none. */
  whyEnded(request: HttpRequest): Promise<string | undefined>;
  /** Whether the browser has logged in before, in a cluster whose nodes do not accept each other's sessions. */
  hasUnsharedSession(request: HttpRequest): boolean;
  /** The user of a request. Its name is empty if it has no credential. */
  identify(request: HttpRequest): Promise<LoggedIn>;
}

/** For the address and the cookies of a redirect. By default, nginx takes 4 KiB for the whole head of a response. */
export const redirectBytesMax = 3000;

/**
 * Keeps the wanted address through the provider. Only the browser knows its fragment, and only the tab's storage has room for a long one.
 * The page's policy names the SHA-256 of this text.
 */
const script = `
const link = document.links[0];
if (link.dataset.wanted) {
  const url = new URL(link.href);
  url.searchParams.set('to', (url.searchParams.get('to') ?? '') + location.hash);
  link.href = url;
  link.onclick = () => sessionStorage.setItem('timbala-wanted', link.dataset.wanted + location.hash);
} else if (sessionStorage.getItem('timbala-wanted')) location.replace(sessionStorage.getItem('timbala-wanted'));
`;
const scriptHash = '0AQmOKNLQ2Zjb/rTFV9cdx7YqtxiiDSsYucQD8FWqaQ=';

const pageHeaders = {
  'content-type': 'text/html; charset=utf-8',
  'cache-control': 'no-store',
  'content-security-policy':
    `default-src 'none'; script-src 'sha256-${scriptHash}'; style-src 'unsafe-inline'; ` +
    "form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

const page = (content: string, heading = 'Log in to Timbala'): string => `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Log in – Timbala</title>
<style>
:root { color-scheme: light dark; font: 15px/1.5 system-ui, sans-serif;
  --text: light-dark(#1c2024, #e4e7ea); --page: light-dark(#f6f7f8, #15181c); --raised: light-dark(#fff, #1d2126);
  --edge: light-dark(#8b949e, #6b747e); --accent: light-dark(#0b6e67, #4cc2b6); --error: light-dark(#b3261e, #ff9a90); }
body { margin: 0; min-height: 100vh; display: grid; place-items: center; background: var(--page); color: var(--text); }
main { box-sizing: border-box; width: min(24rem, 100vw); padding: 28px; display: grid; gap: 16px; background: var(--raised);
  border: 1px solid light-dark(#dde1e5, #31373f); border-radius: 4px; }
form { display: grid; gap: 16px; }
h1 { margin: 0; font-size: 20px; }
label { display: grid; gap: 4px; }
input, button, a { font: inherit; padding: 8px 10px; border: 1px solid var(--edge); border-radius: 4px; color: inherit;
  background: light-dark(#fff, #15181c); }
button, a { background: var(--accent); border-color: var(--accent); color: light-dark(#fff, #0d1b1a); font-weight: 600; cursor: pointer; }
a { text-align: center; text-decoration: none; }
a + form { padding-top: 16px; border-top: 1px solid light-dark(#dde1e5, #31373f); }
p, a { overflow-wrap: anywhere; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
p { margin: 0; }
code { font-size: 13px; }
[role=alert] { color: var(--error); }
</style>
</head>
<body>
<main>
<h1>${heading}</h1>
${content}
</main>
</body>
</html>
`;

const escaped = (text: string): string => text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);

/** `user`: the name of an attempt that has failed. */
const passwordFields = (user: string): string => `<label>Name <input name="user" value="${escaped(user)}"
autocomplete="username" autocapitalize="none" spellcheck="false" required${user ? '' : ' autofocus'}>
</label>
<label>Password <input name="password" type="password" autocomplete="current-password" required${user && ' autofocus'}></label>`;
const tokenField =
  '<label>Token <input name="password" type="password" autocomplete="current-password" required autofocus></label>';
/** Where everybody may read, people log in to change something. */
const tokenAdvice = (control: LogInControl): string =>
  `An operator makes a token with<br><code>timbala token create NAME --role=${control.isNeededFor('read') ? 'read' : 'admin'}</code>`;

interface PageContent {
  readonly to: string;
  /** HTML. */
  readonly message: string;
  /** Given if it is shown at another path than /login: the way from there to the folder of that. */
  readonly up?: string;
  readonly user?: string;
}

const queryOf = (to: string): string => `?to=${encodeURIComponent(to)}`;

/**
 * The way to the provider is a link, because the page's `form-action` would stop a form's redirect. At /login the form has no action,
 * because only then does the browser keep the fragment of the wanted page.
 */
function pageAnswer(control: LogInControl, status: number, { to, message, up, user = '' }: PageContent): HttpAnswer {
  const provider = control.provider();
  const query = to === '' ? '' : queryOf(to).length > redirectBytesMax ? '?long=true' : escaped(queryOf(to));
  const link =
    provider &&
    `<a href="${escaped(provider.siteUrl.href)}oidc-login${query}" data-wanted="${escaped(locationOf(to))}">` +
      `Log in with ${escaped(provider.name)}</a>`;
  // A parameter without a value would be refused.
  const wanted = to && `<input type="hidden" name="to" value="${escaped(to)}">`;
  const form = `<form method="post"${up === undefined ? '>' : ` action="${up}login">${wanted}`}
${control.hasPasswords() ? passwordFields(user) : tokenField}
<button>Log in</button>
<p>${control.hasPasswords() ? 'A token works as the password of any name. ' : ''}${tokenAdvice(control)}</p>
</form>`;
  const parts = [
    message && `<p role="alert">${message}</p>`,
    link,
    (!provider || control.hasPasswords() || control.hasTokens()) && form,
    link && `<script>${script}</script>`,
  ];
  return { status, headers: pageHeaders, body: page(parts.filter(Boolean).join('\n')) };
}

const lostAddressPage =
  page(`<p role="alert">You are logged in, but the address was too long to keep. Open your link again.</p>
<a href="./">Go to the start page</a>
<script>${script}</script>`);

const unsharedText =
  'Your login is valid only on the node where you logged in, and only until that node restarts. Behind a load balancer, all ' +
  'nodes need the same <code>--key-file</code>. Until they have it, open the address of one node.';

/**
 * Where to go after the log-in. The result is always below the folder of this page, whatever the parameter contains.
 */
function locationOf(to: string): string {
  const leadsUp = /^(?:[^?#]*[/\\])?(?:\.|%2e){2}(?:[/\\?#]|$)/i.test(to);
  return leadsUp ? './' : `./${to.replace(/[^\x21-\x7e]/gu, encodeURIComponent)}`;
}

const wantedPage = ({ queryText }: HttpRequest): string => new Parameters(queryText).get('to');

/** Sends a browser to the log-in page. If the wanted address is too long for a redirect, it gets that page in its place. */
export function wayToLogIn(control: LogInControl, to: string, up: string): HttpAnswer {
  const location = `${up}login${to && queryOf(to)}`;
  if (location.length > redirectBytesMax) return pageAnswer(control, 401, { to, message: '', up });
  return { status: 303, headers: { 'cache-control': 'no-store', location } };
}

/** For a user who has logged in, but may not open the page. */
export function refusalPage(reason: string, up: string): HttpAnswer {
  const content = `<p role="alert">${escaped(reason)}</p>
<form method="post" action="${up}logout"><button>Log out</button></form>`;
  return { status: 403, headers: pageHeaders, body: page(content, 'You may not open this page') };
}

/** Leads to the wanted address, by a page if that is too long for a redirect. */
function wayBack(to: string, cookies: readonly string[]): HttpAnswer {
  const location = locationOf(to);
  if (location.length + cookies.join().length <= redirectBytesMax)
    return { status: 303, headers: { location }, cookies };
  const link = escaped(location);
  const body = page(`<meta http-equiv="refresh" content="0; url=${link}">\n<a href="${link}">Continue</a>`);
  return { status: 200, headers: pageHeaders, body, cookies };
}

async function endedText(control: LogInControl, request: HttpRequest): Promise<string> {
  const reason = await control.whyEnded(request);
  const texts = [reason && `Your login has ended: ${reason}.`, control.hasUnsharedSession(request) && unsharedText];
  return texts.filter(Boolean).join(' ');
}

export function logInHandler(control: LogInControl): HttpHandler {
  return async (request): Promise<HttpAnswer> => {
    const onwards = { status: 303, headers: { location: locationOf('') } };
    if (!control.isOn()) return onwards;
    if (request.method !== 'POST') {
      return pageAnswer(control, 200, { to: wantedPage(request), message: await endedText(control, request) });
    }
    const refused = control.originRefusal(request);
    if (refused !== undefined) throw new ApiError('forbidden', refused);
    const form = await readChangeParameters(request, { once: ['user', 'password', 'to'] });
    const cookies = await control.logIn(form.get('user'), form.get('password'), request);
    const message = control.hasPasswords() ? 'The name or the password is wrong.' : 'The token is wrong or revoked.';
    if (cookies === undefined) return pageAnswer(control, 401, { to: form.get('to'), message, user: form.get('user') });
    return wayBack(form.get('to'), cookies);
  };
}

/** A failure shows its reason, and never redirects: the provider would send the browser straight back. */
export function providerLogInHandlers(control: LogInControl): Readonly<Record<'begin' | 'end', HttpHandler>> {
  const handlerOf =
    (step: (provider: ProviderLogIn, request: HttpRequest) => Promise<HttpAnswer>): HttpHandler =>
    async (request) => {
      const provider = control.provider();
      if (!provider)
        throw new ApiError('not_found', 'LOG_IN_REFUSED: the web configuration file has no timbala.oidc.login');
      try {
        return await step(provider, request);
      } catch (error) {
        const { status, message } = toApiError(error);
        return pageAnswer(control, status, { to: wantedPage(request), message: escaped(message), up: '' });
      }
    };
  const redirect = (location: string): HttpAnswer => ({
    status: 303,
    headers: { location, 'cache-control': 'no-store' },
  });
  return {
    begin: handlerOf(async (provider, request) => {
      const { location, cookies } = await provider.begin(
        new Parameters(request.queryText).get('long') ? undefined : wantedPage(request),
      );
      return { ...redirect(location), cookies };
    }),
    end: handlerOf(async (provider, request) => {
      const { to, cookies } = await provider.end(request);
      if (to === undefined) return { status: 200, headers: pageHeaders, body: lostAddressPage, cookies };
      return { ...redirect(locationOf(to)), cookies };
    }),
  };
}

export function logOutHandler(control: LogInControl): HttpHandler {
  return async (request): Promise<HttpAnswer> => {
    if (!control.isOn()) return { status: 303, headers: { location: locationOf('') } };
    const refused = control.originRefusal(request);
    if (refused !== undefined) return errorAnswer(new ApiError('forbidden', refused));
    return { status: 303, headers: { location: './login' }, cookies: await control.logOut(request) };
  };
}

export function userHandler(control: LogInControl): HttpHandler {
  return async (request): Promise<HttpAnswer> => {
    const who = await control.identify(request);
    const { isBound, isOperator, tenants } = request;
    const binding = isBound && { tenants: tenants === 'all' ? ['*'] : tenants, isOperator };
    return successAnswer({
      isLogInOn: control.isOn(),
      name: who.name,
      roles: who.roles,
      ...binding,
      displayName: who.displayName,
      series: who.permitted?.map((selector) => `{${matchersOf(selector).join(', ')}}`),
    });
  };
}
