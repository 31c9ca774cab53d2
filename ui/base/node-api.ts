// Asks the node that served this page. Answers are text from strangers: components show them as text, never as markup.
import { kept } from './kept.ts';

/** Folder of the interface, with a slash at its end: behind a proxy it may lie below a path. Scripts are in its assets/. */
export const nodeUrl = new URL('..', import.meta.url);

/** Named in every request. Empty: all tenants of the user. */
export const chosenTenant = kept('tenant', (stored) =>
  typeof stored === 'string' && /^[\w-]+$/.test(stored) ? stored : '',
);

/** The clocks of people's machines are off more often than those of nodes. Smaller differences are the way of an answer. */
const clockDifferenceMinMs = 3_000;
let clockDifferenceMs = 0;

/** The time at the node, as far as its answers have told: what "now" means in queries. */
export const nodeNowMs = (): number => Date.now() + clockDifferenceMs;

function compareClocks(response: Response): void {
  const differenceMs = Date.parse(response.headers.get('date') ?? '') - Date.now();
  clockDifferenceMs = Math.abs(differenceMs) > clockDifferenceMinMs ? differenceMs : 0;
}

export interface Answer<Data> {
  readonly data: Data;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
}

export const truncatedWarning = 'results truncated due to limit';

export type Parameters = Readonly<Record<string, string | number | readonly string[] | undefined>>;

/** What went wrong, by Prometheus's `errorType`; `unreachable` where no answer came. */
export class ApiFailure extends Error {
  readonly type: string;

  constructor(type: string, message: string) {
    super(message);
    this.type = type;
  }
}

interface Envelope<Data> {
  readonly status: string;
  readonly data?: Data;
  readonly errorType?: string;
  readonly error?: string;
  readonly warnings?: readonly string[];
  readonly infos?: readonly string[];
}

function formOf(parameters: Parameters): URLSearchParams {
  const form = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) {
    if (value === undefined) continue;
    for (const each of Array.isArray(value) ? (value as readonly string[]) : [String(value)]) form.append(name, each);
  }
  return form;
}

/** Asks for /api/v1/`path`. Throws ApiFailure, and an AbortError when `signal` ends the request, which also ends it at the node. */
export async function ask<Data>(
  path: string,
  parameters: Parameters = {},
  signal?: AbortSignal,
  tenant?: string,
): Promise<Answer<Data>> {
  const url = new URL(`api/v1/${path}`, nodeUrl);
  url.search = formOf(parameters).toString();
  return read<Data>(new Request(url, { signal: signal ?? null }), tenant);
}

/** For a page that marks a partial answer as one. */
export const evenIfPartial = { partial_response: 'true' };

/** For `askByForm`. Undefined: the tenants that the user has chosen. */
export const tenantHeaders = (tenant: string | undefined): Record<string, string> =>
  tenant ? { 'x-scope-orgid': tenant } : {};

/** As `ask`, for queries: their text may be longer than an address. */
export async function askByForm<Data>(
  path: string,
  parameters: Parameters,
  signal?: AbortSignal,
  headers: Readonly<Record<string, string>> = {},
): Promise<Answer<Data>> {
  const url = new URL(`api/v1/${path}`, nodeUrl);
  return read<Data>(new Request(url, { method: 'POST', body: formOf(parameters), signal: signal ?? null, headers }));
}

let isLoggingOut = false;

/** Resolves to false if the user is still logged in. */
export async function logOut(): Promise<boolean> {
  isLoggingOut = true;
  const response = await fetch(new URL('logout', nodeUrl), {
    method: 'POST',
    signal: AbortSignal.timeout(stateTimeoutMs),
  }).catch(() => undefined);
  isLoggingOut = response?.ok ?? false;
  if (isLoggingOut) location.assign(new URL('login', nodeUrl));
  return isLoggingOut;
}

/** The page to log in, which leads back to where we are. */
export function logInAgain(): void {
  // A poll that is refused during a logout must not lead the next user to this page.
  if (isLoggingOut) return;
  const way = location.href.slice(nodeUrl.href.length).replace(/#.*/, '');
  // Back would otherwise lead to a page that comes straight here again.
  location.replace(new URL(`login?to=${encodeURIComponent(way)}${location.hash}`, nodeUrl));
}

/** Asks for a change, which a node that has made it answers without a text. Throws ApiFailure. */
export async function changeByForm(path: string, parameters: Parameters): Promise<void> {
  const url = new URL(`api/v1/${path}`, nodeUrl);
  const { response, text } = await send(new Request(url, { method: 'POST', body: formOf(parameters) }));
  if (response.status !== 204) parse(response, text);
}

async function read<Data>(request: Request, tenant?: string): Promise<Answer<Data>> {
  const { response, text } = await send(request, tenant);
  return parse<Data>(response, text);
}

/** The node ends a query after two minutes, and replaces a worker that is stuck half a minute later. */
const queryTimeoutMs = 160_000;
/** The node tells its state from memory, after it has waited a few seconds for members that do not respond. */
const stateTimeoutMs = 15_000;
/** These routes read series, so they may wait behind queries. A change may take as long. */
const slowPaths = /\/api\/v1\/(?:query|format_query|series|label|metadata|cardinality|status\/usage|admin\/)/;

/** Throws ApiFailure, also if no response begins in time. A long body may then take as long as a query. */
async function send(
  request: Request,
  tenant = chosenTenant.peek(),
): Promise<{ readonly response: Response; readonly text: string }> {
  if (tenant !== '') request.headers.set('x-scope-orgid', tenant);
  const late = new AbortController();
  const endIn = (delayMs: number) => setTimeout(() => late.abort(), delayMs);
  let timer = endIn(slowPaths.test(new URL(request.url).pathname) ? queryTimeoutMs : stateTimeoutMs);
  try {
    const response = await fetch(request, { signal: AbortSignal.any([request.signal, late.signal]) });
    clearTimeout(timer);
    timer = endIn(queryTimeoutMs);
    compareClocks(response);
    if (response.status === 401) logInAgain();
    return { response, text: await response.text() };
  } catch (error) {
    if (request.signal.aborted) throw error;
    throw new ApiFailure('unreachable', 'The node does not respond. It may have stopped, or the network may be down.');
  } finally {
    clearTimeout(timer);
  }
}

/** What a proxy responds with while the node is down. */
const gatewayStatuses = [502, 503, 504];

function parse<Data>(response: Response, text: string): Answer<Data> {
  let envelope: Envelope<Data> | undefined;
  try {
    envelope = JSON.parse(text) as Envelope<Data>;
  } catch {
    // A proxy's page, or the end of an answer is missing.
  }
  if (envelope?.status === 'success' && envelope.data !== undefined) {
    return { data: envelope.data, warnings: envelope.warnings ?? [], infos: envelope.infos ?? [] };
  }
  if (envelope?.errorType !== undefined) {
    throw new ApiFailure(envelope.errorType, (envelope.error ?? '').replace(/^invalid parameter "query": /, ''));
  }
  // A proxy's page is markup, which says no more than its status does.
  const reason = text.trimStart().startsWith('<') ? response.statusText : text.slice(0, 300);
  const status = `HTTP ${response.status} ${reason}`.trim();
  if (gatewayStatuses.includes(response.status))
    throw new ApiFailure('unreachable', `The node does not respond. It may be restarting: a proxy says ${status}.`);
  throw new ApiFailure('internal', `This response is not from Timbala, and may come from a proxy: ${status}`);
}
