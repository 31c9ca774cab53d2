// Finds the folders that one write and one query cross in a cluster. Three whole nodes run in this thread. While a node answers a request,
// V8's debugger stops at a few functions. The stack there includes the callers that wait for a promise or a message, so it begins where
// the request arrived.
import { readFileSync } from 'node:fs';
import { type Debugger, Session } from 'node:inspector/promises';
import { dirname } from 'node:path';
import { present } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

/** A function that a request reaches, and what it does there. */
interface Stop {
  readonly purpose: string;
  readonly file: string;
  /** A function, or a class and its method. */
  readonly name: string;
}

interface Part {
  readonly title: string;
  /** Whether these files, each called by the one before it, handle the request and not other work of the node. */
  readonly isWay: (files: readonly string[]) => boolean;
  readonly stops: readonly Stop[];
}

const sources = new URL('../../src/', import.meta.url);
/** Modules that every folder uses, and the metrics, which call the handler of a route to time it. */
const leftOut = /^(?:base|model|node|ports|wasm|wire)\b|^server\/metrics\//;
/** More than any request has: a stack that is cut does not show where the request arrived. */
const asyncCallsMax = 500;

/** On a busy machine, nodes may be too slow for their own deadlines. */
const busyStatuses: ReadonlySet<number> = new Set([408, 503]);
const triesMax = 5;

const isOfClient = (files: readonly string[]): boolean => files[0] === 'node/http/server.ts';
/** `folder` tells the request from repair, which runs at the same time and reads and writes through other folders of `cluster`. */
const isOfPeer =
  (folder: string) =>
  (files: readonly string[]): boolean =>
    files.includes('cluster/peers/answering.ts') && files.some((file) => dirname(file) === folder);

const sending = { file: 'cluster/peers/peer-connections.ts', name: 'request' };
const logging = { file: 'storage/log/log-writer.ts', name: 'commit' };
const reading = { file: 'storage/reader/merged-series.ts', name: 'MergedSeries.read' };

const writeParts: readonly Part[] = [
  {
    title: 'A write, at the node that the client asks',
    isWay: isOfClient,
    stops: [
      { purpose: 'decode', file: 'storage/ingester/replication.ts', name: 'decodeWhenAllowed' },
      { purpose: 'own copy', ...logging },
      { purpose: 'other copies', ...sending },
    ],
  },
  {
    title: 'A write, at each other owner',
    isWay: isOfPeer('cluster/replicate'),
    stops: [{ purpose: 'its copy', ...logging }],
  },
];

const queryParts: readonly Part[] = [
  {
    title: 'A query, at the node that the client asks',
    isWay: isOfClient,
    stops: [
      { purpose: 'parse', file: 'promql/parse/parser.ts', name: 'parseExpression' },
      { purpose: 'other nodes', ...sending },
      { purpose: 'own samples', ...reading },
      { purpose: 'answer', file: 'api/result-json.ts', name: 'queryResultJson' },
    ],
  },
  {
    title: 'A query, at each other owner',
    isWay: isOfPeer('cluster/read'),
    stops: [{ purpose: 'its samples', ...reading }],
  },
];

/** The number of the first line in the body of a function, counted from 0. */
function firstLineOf({ file, name }: Stop): number {
  const lines = readFileSync(new URL(file, sources), 'utf8').split('\n');
  const names = name.split('.');
  let at = -1;
  for (const each of names) {
    const declaration = new RegExp(`^(?:export )?\\s*(?:async )?(?:class |function\\*? )?${each}\\b`);
    at = lines.findIndex((line, index) => index > at && declaration.test(line));
    if (at < 0) throw new Error(`src/${file} has no ${name}: name another function in this test`);
  }
  return lines.findIndex((line, index) => index >= at && line.endsWith('{')) + 1;
}

/** `⇒` stands for a message to another thread. Here all run in one, over inline channels. */
function wayOf(files: readonly string[]): string {
  let way = '';
  let last = '';
  let arrow = ' → ';
  for (const file of files) {
    if (file === 'ports/inline-channel.ts') arrow = ' ⇒ ';
    const folder = dirname(file);
    if (leftOut.test(file) || folder === last) continue;
    way += way === '' ? folder : arrow + folder;
    last = folder;
    arrow = ' → ';
  }
  return way;
}

const keyOf = ({ file, name }: Stop): string => `${name} in src/${file}`;

class Tracer {
  readonly #session = new Session();
  readonly #urls = new Map<string, string>();
  readonly #stacks = new Map<string, (readonly string[])[]>();

  async start(): Promise<void> {
    this.#session.connect();
    this.#session.on('Debugger.scriptParsed', ({ params }) => this.#urls.set(params.scriptId, params.url));
    this.#session.on('Debugger.paused', ({ params }) => this.#note(params));
    await this.#session.post('Debugger.enable');
    await this.#session.post('Debugger.setAsyncCallStackDepth', { maxDepth: asyncCallsMax });
  }

  /** V8 continues the paused function when this returns. */
  #note({ callFrames, asyncStackTrace, hitBreakpoints }: Debugger.PausedEventDataType): void {
    const urls = callFrames.map(({ location }) => this.#urls.get(location.scriptId) ?? '');
    for (let above = asyncStackTrace; above; above = above.parent) urls.push(...above.callFrames.map(({ url }) => url));
    const files = urls.filter((url) => url.startsWith(sources.href)).map((url) => url.slice(sources.href.length));
    for (const id of hitBreakpoints ?? []) this.#stacks.get(id)?.push(files.toReversed());
  }

  /** Makes the request, and gives the text of each part. */
  async follow(parts: readonly Part[], request: () => Promise<Response>): Promise<string[]> {
    const ids = new Map<string, string>();
    for (const stop of parts.flatMap(({ stops }) => stops)) {
      if (ids.has(keyOf(stop))) continue;
      const url = new URL(stop.file, sources).href;
      const { breakpointId } = await this.#session.post('Debugger.setBreakpointByUrl', {
        url,
        lineNumber: firstLineOf(stop),
      });
      ids.set(keyOf(stop), breakpointId);
    }
    for (let triesLeft = triesMax; ; triesLeft--) {
      for (const id of ids.values()) this.#stacks.set(id, []);
      const response = await request();
      const text = await response.text();
      if (response.ok) break;
      if (triesLeft === 0 || !busyStatuses.has(response.status)) throw new Error(`${response.status} ${text}`);
    }
    for (const breakpointId of ids.values()) await this.#session.post('Debugger.removeBreakpoint', { breakpointId });
    return parts.map(({ title, isWay, stops }) => {
      const lines = stops.flatMap((stop) => {
        const stacks = this.#stacks.get(present(ids.get(keyOf(stop)), 'a breakpoint')) ?? [];
        const ways = new Set(stacks.filter(isWay).map(wayOf));
        if (ways.size === 0) throw new Error(`${title}: the request did not reach ${keyOf(stop)}`);
        return [...ways].sort().map((way) => `  ${`${stop.purpose}:`.padEnd(14)}${way}`);
      });
      return [title, ...lines].join('\n');
    });
  }

  stop(): void {
    this.#session.disconnect();
  }
}

/** As docs/architecture.md shows it. Each node takes one of the ports and the one above it. */
export async function requestFolders(): Promise<string> {
  const cluster = new TestCluster(await freePorts(3));
  const tracer = new Tracer();
  try {
    await cluster.start();
    await cluster.ready();
    const { url } = cluster.at(0);
    // Only the first read of a day is told to the other members, so the traced query must not be that one.
    await (await fetch(`${url}/api/v1/query?query=followed`)).text();
    await tracer.start();
    for (let triesLeft = triesMax; ; triesLeft--) {
      const nowMs = Date.now();
      const body = writeBody(
        Array.from({ length: 20 }, (_, i) => oneSample({ __name__: 'followed', i: `${i}` }, nowMs, i)),
      );
      const write = await tracer.follow(writeParts, () => postWrite(url, body));
      try {
        const query = await tracer.follow(queryParts, () =>
          fetch(`${url}/api/v1/query?query=followed&time=${nowMs / 1000}`),
        );
        return [...write, ...query].join('\n');
      } catch (error) {
        // Which owners a query reads depends on timing: one may not have the samples yet, or repair may have compared them already.
        if (triesLeft === 0 || !String(error).includes('did not reach')) throw error;
      }
    }
  } finally {
    tracer.stop();
    await cluster.close();
  }
}

/** The folders, and the modules with all their folders, that a way leaves and enters again. */
export function enteredAgain(shown: string): string[] {
  const again = shown.split('\n').flatMap((line) => {
    const folders = line.replace(/^.*: +/, '').split(/ [→⇒] /);
    const modules = folders.map((folder) => folder.replace(/\/.*/, ''));
    return [folders, modules].flatMap((names) => {
      const entered = names.filter((name, index) => name !== names[index - 1]);
      return entered.filter((name, index) => entered.indexOf(name) < index);
    });
  });
  return [...new Set(again)];
}
