// The log-in page: plain HTML that needs no script and no other file. It shows nothing that the request contained.
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import { ApiError, errorAnswer, successAnswer } from './errors.ts';
import { readChangeParameters } from './parameters.ts';

export interface LogInControl {
  /** False: everyone may do everything, and there are no users. */
  isOn(): boolean;
  /** Returns the cookie to set. Undefined: the name or the password is wrong. */
  logIn(user: string, password: string): Promise<string | undefined>;
  /** Returns the cookie to set. */
  logOut(): string;
  /** The reason to refuse a request from a page of another origin. Undefined: it is accepted. */
  originRefusal(request: HttpRequest): string | undefined;
  /** Whether the browser has logged in before, in a cluster whose nodes do not accept each other's sessions. */
  hasUnsharedSession(request: HttpRequest): boolean;
  /** The user of a request. */
  identify(request: HttpRequest): Promise<{ readonly name: string; readonly roles: readonly string[] } | undefined>;
}

/** For a node without users. */
export const noLogIn: LogInControl = {
  isOn: () => false,
  logIn: async () => undefined,
  logOut: () => '',
  originRefusal: () => undefined,
  hasUnsharedSession: () => false,
  identify: async () => undefined,
};

const pageHeaders = {
  'content-type': 'text/html; charset=utf-8',
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

const page = (message: string): string => `<!doctype html>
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
form { box-sizing: border-box; width: min(24rem, 100vw); padding: 28px; display: grid; gap: 16px; background: var(--raised);
  border: 1px solid light-dark(#dde1e5, #31373f); border-radius: 4px; }
h1 { margin: 0; font-size: 20px; }
label { display: grid; gap: 4px; }
input, button { font: inherit; padding: 8px 10px; border: 1px solid var(--edge); border-radius: 4px; color: inherit;
  background: light-dark(#fff, #15181c); }
button { background: var(--accent); border-color: var(--accent); color: light-dark(#fff, #0d1b1a); font-weight: 600; cursor: pointer; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
p { margin: 0; color: var(--error); }
</style>
</head>
<body>
<form method="post">
<h1>Log in to Timbala</h1>
${message && `<p role="alert">${message}</p>`}
<label>Name <input name="user" autocomplete="username" autocapitalize="none" spellcheck="false" required autofocus></label>
<label>Password <input name="password" type="password" autocomplete="current-password" required></label>
<button>Log in</button>
</form>
</body>
</html>
`;

const wrongText = 'The name or the password is wrong.';
const unsharedText =
  'Your login is valid only on the node where you logged in, and only until that node restarts. Behind a load balancer, all ' +
  'nodes need the same <code>--gossip-key-file</code>. Until they have it, open the address of one node.';

/**
 * Where to go after the log-in. The result is always below the folder of this page, whatever the parameter contains.
 */
function locationOf(to: string): string {
  return `./${to.replace(/[^\x21-\x7e]/gu, encodeURIComponent)}`;
}

export function logInHandler(control: LogInControl): HttpHandler {
  return async (request): Promise<HttpAnswer> => {
    const onwards = { status: 303, headers: { location: locationOf('') } };
    if (!control.isOn()) return onwards;
    if (request.method !== 'POST') {
      return { status: 200, headers: pageHeaders, body: page(control.hasUnsharedSession(request) ? unsharedText : '') };
    }
    const refused = control.originRefusal(request);
    if (refused !== undefined) throw new ApiError('forbidden', refused);
    const form = await readChangeParameters(request, { once: ['user', 'password', 'to'] });
    const cookie = await control.logIn(form.get('user'), form.get('password'));
    if (cookie === undefined) return { status: 401, headers: pageHeaders, body: page(wrongText) };
    return { status: 303, headers: { location: locationOf(form.get('to')), 'set-cookie': cookie } };
  };
}

export function logOutHandler(control: LogInControl): HttpHandler {
  return (request): HttpAnswer => {
    if (!control.isOn()) return { status: 303, headers: { location: locationOf('') } };
    const refused = control.originRefusal(request);
    if (refused !== undefined) return errorAnswer(new ApiError('forbidden', refused));
    return { status: 303, headers: { location: './login', 'set-cookie': control.logOut() } };
  };
}

export function userHandler(control: LogInControl): HttpHandler {
  return async (request): Promise<HttpAnswer> => {
    const who = control.isOn() ? await control.identify(request) : undefined;
    const { isBound, isOperator, tenants } = request;
    const binding = isBound && { tenants: tenants === 'all' ? ['*'] : tenants, isOperator };
    return successAnswer({
      isLogInOn: control.isOn(),
      name: who?.name ?? '',
      roles: who?.roles ?? ['admin'],
      ...binding,
    });
  };
}
