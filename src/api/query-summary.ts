// Summarises a query for people who look for slow ones: its expression, its times and its sender. All texts come from
// clients and may be long, so they are cut before anything is stored.
import { kib } from '../base/index.ts';
import { tenantsText } from '../model/index.ts';
import type { HttpRequest } from '../ports/index.ts';
import type { QueryEndpoint } from './call.ts';
import { Parameters } from './parameters.ts';
import { tenantsOf } from './tenants.ts';

/** Only this much of an urlencoded text is parsed, because the main thread does it. */
const readLengthMax = 64 * kib;
/** Limit for the expression, or for all selectors together. */
const expressionLengthMax = 10_000;
/** Limit for times, steps and headers. */
const shortLengthMax = 200;

/** What a query requests. It is the same for all runs of a dashboard's panel. */
export interface QuerySubject {
  readonly endpoint: QueryEndpoint;
  /** As the client sent them. Parameters that it did not send are missing. */
  readonly params: {
    readonly query?: string;
    readonly 'match[]'?: readonly string[];
    /** Name of the label whose values are requested. */
    readonly name?: string;
  };
  /** Only set if `params` were cut. */
  readonly isTruncated?: true;
}

/** As the client sent them. */
export type QueryTimes = Partial<Readonly<Record<(typeof timeNames)[number], string>>>;

/** The sender of a query. Headers contain whatever the client claims. */
export interface QuerySender {
  readonly clientIP: string;
  /** The logged-in user. Only set if the node has a log-in. */
  readonly user?: string;
  /** As in the header X-Scope-OrgID. Only set if the user is bound to tenants. */
  readonly tenant?: string;
  /** By name. Headers that were not sent are missing. */
  readonly headers: Readonly<Record<string, string>>;
}

const timeNames = ['time', 'start', 'end', 'step'] as const;

/** Headers that name the program, the client behind a proxy, and Grafana's dashboard, panel and user. */
const senderHeaders = ['User-Agent', 'X-Forwarded-For', 'X-Dashboard-Uid', 'X-Panel-Id', 'X-Grafana-User'];

const short = (text: string): string => text.slice(0, shortLengthMax).toWellFormed();

/** `texts`: urlencoded, from readParameterTexts. */
export function summarizeQuery(
  endpoint: QueryEndpoint,
  labelName: string,
  texts: readonly string[],
): { readonly subject: QuerySubject; readonly times: QueryTimes } {
  let isTruncated = texts.some(({ length }) => length > readLengthMax);
  // A cut may leave an incomplete percent escape, which would make the last parameter malformed.
  const parameters = new Parameters(...texts.map((text) => text.slice(0, readLengthMax).replace(/%.?$/, '')));
  let room = expressionLengthMax;
  const take = (text: string): string => {
    const taken = text.slice(0, room);
    room -= taken.length;
    isTruncated ||= taken.length < text.length;
    return taken.toWellFormed();
  };
  const query = parameters.get('query');
  const selectors = [...parameters.all('match[]'), ...(endpoint === 'export' ? parameters.all('match') : [])].filter(
    (text) => text !== '',
  );
  const params = {
    ...(query !== '' && { query: take(query) }),
    ...(selectors.length > 0 && { 'match[]': selectors.map(take).filter((text) => text !== '') }),
    ...(labelName !== '' && { name: take(labelName) }),
  };
  const times = timeNames.flatMap((name) => {
    const text = short(parameters.get(name));
    return text === '' ? [] : [[name, text]];
  });
  return {
    subject: { endpoint, params, ...(isTruncated && { isTruncated }) },
    times: Object.fromEntries(times) as QueryTimes,
  };
}

export function summarizeSender(
  request: Pick<HttpRequest, 'clientAddress' | 'header' | 'user' | 'tenants' | 'isBound'>,
  user = request.user ?? '',
): QuerySender {
  const headers = senderHeaders.flatMap((name) => {
    const text = short(request.header(name.toLowerCase()) ?? '');
    return text === '' ? [] : [[name, text]];
  });
  return {
    clientIP: request.clientAddress,
    ...(user !== '' && { user: short(user) }),
    ...(request.isBound && { tenant: short(tenantsText(tenantsOf(request))) }),
    headers: Object.fromEntries(headers) as Record<string, string>,
  };
}

/** The groups of a request, where readers take turns. No header can name the user, because a client could invent one for each request. */
export function queuePlaceOf(
  request: Pick<HttpRequest, 'clientAddress' | 'header'>,
  user: string,
): { readonly user: string; readonly dashboard: string } {
  return { user: user || request.clientAddress, dashboard: short(request.header('x-dashboard-uid') ?? '') };
}
