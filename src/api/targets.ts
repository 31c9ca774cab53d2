// The routes for targets and jobs. Every member answers a question with rows of finished JSON, and of rows with one key the newest counts.
// So the main thread joins texts, and never builds the objects of thousands of targets.
import type { Tenants } from '../model/index.ts';
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import { ApiError, invalidParameter, jsonHeaders, successAnswer } from './errors.ts';
import { Parameters, readParameterTexts } from './parameters.ts';
import type { ShownJob, ShownTarget } from './target-pages.ts';
import { overseenBy } from './tenants.ts';

export interface TargetQuestion {
  /** `writer`: the health of the target whose series have just these `labels`. */
  readonly kind: 'jobs' | 'health' | 'active' | 'dropped' | 'metadata' | 'metric' | 'config' | 'steps' | 'writer';
  readonly tenants: Tenants;
  readonly isOperator: boolean;
  /** Not set, or empty: all. */
  readonly pool?: string;
  readonly metric?: string;
  /** A selector of targets. */
  readonly match?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** For `steps`, they tell which discovered target has the masked `labels`: an active one with these labels, or one dropped for this. */
  readonly targetLabels?: Readonly<Record<string, string>> | undefined;
  readonly reason?: string;
  /** Only active targets that match this search, and have this health. */
  readonly search?: string;
  readonly health?: string;
  /** The jobs of the node that asks. For these, others tell only what they have scraped. */
  readonly knownPools?: readonly string[];
}

/** An empty `json` says that the target does not match. It hides the older row of a member at which it still does. */
export type TargetRow = readonly [key: string, timeMs: number, json: string];

export interface TargetReport {
  readonly rows: readonly TargetRow[];
  readonly warnings: readonly string[];
}

/** Resolves to the reports of all members, with this node's first. */
export type AskMembers = (question: TargetQuestion) => Promise<readonly TargetReport[]>;

class Inquiry {
  readonly parameters: Parameters;
  readonly isOperator: boolean;
  readonly #request: HttpRequest;
  readonly #ask: AskMembers;
  readonly #warnings = new Set<string>();

  constructor(request: HttpRequest, parameters: Parameters, ask: AskMembers) {
    this.parameters = parameters;
    this.isOperator = request.isOperator ?? false;
    this.#request = request;
    this.#ask = ask;
  }

  needed(name: string): string {
    if (this.parameters.get(name) === '') throw new ApiError('bad_data', `no ${name} parameter provided`);
    return this.parameters.get(name);
  }

  /** In the order of their keys. */
  async rows(question: Omit<TargetQuestion, 'tenants' | 'isOperator'>): Promise<string[]> {
    const newest = new Map<string, TargetRow>();
    for (const { rows, warnings } of await this.#ask({
      ...question,
      tenants: overseenBy(this.#request),
      isOperator: this.isOperator,
    })) {
      for (const warning of warnings) this.#warnings.add(warning);
      for (const row of rows) if (row[1] > (newest.get(row[0])?.[1] ?? -1)) newest.set(row[0], row);
    }
    return [...newest.values()].sort(([a], [b]) => (a < b ? -1 : 1)).flatMap(([, , json]) => json || []);
  }

  async jobs(withRejected = false): Promise<ShownJob[]> {
    const all = (await this.rows({ kind: 'jobs' })).map((json) => JSON.parse(json) as ShownJob);
    return all.filter(({ isRejected }) => withRejected || !isRejected);
  }

  async aboutPool(question: Omit<TargetQuestion, 'tenants' | 'isOperator'>): Promise<HttpAnswer> {
    const [json] = await this.rows(question);
    if (json === undefined)
      throw new ApiError(
        'bad_data',
        `error retrieving scrape config: scrape pool ${JSON.stringify(question.pool)} not found`,
      );
    if (this.isOperator) return successAnswer(JSON.parse(json));
    throw new ApiError(
      'forbidden',
      "OPERATOR_NEEDED: only operators can see the configuration of a job; use the admin role, without tenants or with '*'",
    );
  }

  answer(json: string): HttpAnswer {
    const warnings = this.#warnings.size > 0 ? `,"warnings":${JSON.stringify([...this.#warnings])}` : '';
    return { status: 200, headers: jsonHeaders, body: `{"status":"success","data":${json}${warnings}}` };
  }
}

async function targets(inquiry: Inquiry): Promise<HttpAnswer> {
  const pool = inquiry.parameters.get('scrapePool');
  const search = inquiry.parameters.search();
  const health = inquiry.parameters.get('health');
  if (!['', 'up', 'down', 'unknown'].includes(health)) throw invalidParameter('health', 'expected up, down or unknown');
  const shows = (kind: string): boolean => ['', 'any', kind].includes(inquiry.parameters.get('state').toLowerCase());
  const [active, dropped, jobs] = await Promise.all([
    shows('active') ? inquiry.rows({ kind: 'active', pool, search, health }) : [],
    shows('dropped') ? inquiry.rows({ kind: 'dropped', pool }) : [],
    shows('dropped') ? inquiry.jobs() : null,
  ]);
  const counts = JSON.stringify(jobs && Object.fromEntries(jobs.map(({ name, droppedCount }) => [name, droppedCount])));
  return inquiry.answer(
    `{"activeTargets":[${active.join()}],"droppedTargets":[${dropped.join()}],"droppedTargetCounts":${counts}}`,
  );
}

async function jobsWithHealth(inquiry: Inquiry): Promise<HttpAnswer> {
  const search = inquiry.parameters.search();
  const [jobs, healths] = await Promise.all([inquiry.jobs(true), inquiry.rows({ kind: 'health', search })]);
  const byName = new Map(jobs.map((job) => [job.name, job]));
  for (const json of healths) {
    const [name, health] = JSON.parse(json) as [string, ShownTarget['health']];
    const job = byName.get(name);
    if (job) job[`${health}Count`]++;
  }
  return inquiry.answer(JSON.stringify(jobs));
}

function labelsOf(json: string): Record<string, string> {
  try {
    const labels: unknown = JSON.parse(json);
    const isMap = typeof labels === 'object' && labels !== null && !Array.isArray(labels);
    if (isMap && Object.values(labels).every((value) => typeof value === 'string'))
      return labels as Record<string, string>;
  } catch {
    // The error below says what is expected.
  }
  throw new ApiError('bad_data', 'error parsing labels: expected JSON such as {"name":"value"}');
}

/** `checkSelector` throws if its text is not one. */
export function targetHandlers(ask: AskMembers, checkSelector: (text: string) => Promise<unknown>) {
  const handler =
    (answer: (inquiry: Inquiry) => Promise<HttpAnswer>): HttpHandler =>
    async (request) =>
      answer(new Inquiry(request, new Parameters(...(await readParameterTexts(request))), ask));
  return {
    targets: handler(targets),
    jobs: handler(jobsWithHealth),
    pools: handler(async (inquiry) =>
      inquiry.answer(JSON.stringify({ scrapePools: (await inquiry.jobs()).map(({ name }) => name) })),
    ),
    config: handler((inquiry) => inquiry.aboutPool({ kind: 'config', pool: inquiry.needed('scrapePool') })),
    steps: handler((inquiry) => {
      const targetLabels = inquiry.parameters.get('target_labels');
      return inquiry.aboutPool({
        kind: 'steps',
        pool: inquiry.needed('scrapePool'),
        labels: labelsOf(inquiry.needed('labels')),
        targetLabels: targetLabels === '' ? undefined : labelsOf(targetLabels),
        reason: inquiry.parameters.get('reason'),
      });
    }),
    metric: handler(async (inquiry) => {
      const rows = await inquiry.rows({
        kind: 'metric',
        pool: inquiry.parameters.get('scrapePool'),
        metric: inquiry.needed('metric'),
      });
      return inquiry.answer(`[${rows.join()}]`);
    }),
    metadata: handler(async (inquiry) => {
      const metric = inquiry.parameters.get('metric');
      const match = inquiry.parameters.get('match_target');
      const limit = inquiry.parameters.integer('limit', -1, 'limit must be a number');
      if (match)
        await checkSelector(match).catch((error: unknown) => Promise.reject(invalidParameter('match_target', error)));
      // A row has all entries of one target, and `limit` counts targets.
      const rows = await inquiry.rows({ kind: 'metadata', metric, match });
      return inquiry.answer(`[${rows.slice(0, limit < 0 ? Infinity : limit).join()}]`);
    }),
  };
}
