// `timbala report`: what a node tells of itself, in an archive that may be given to strangers. A node in trouble may answer only
// some requests, so the report is written with what there is, and says what it lacks.
//
// Status pages quote selectors, labels, and errors of files and other servers. So texts are kept by a list of their fields: that of
// a new field stays out until it is added here.
import { createTar } from 'nanotar';
import { errorMessage, secondMs, TimbalaError } from '../base/index.ts';
import { writeTextFile } from '../node/index.ts';
import { answerFailure, type AskedNode, errorIn, failureText, nodeAt, tryNode } from '../client/index.ts';
import type { ProgressPorts } from './progress.ts';
import type { ReportCommand } from './report-arguments.ts';

const patienceMs = 30 * secondMs;
const leftOut = '(left out)';

/** Fields with names of nodes, versions, states, and sentences that a node makes of these. */
const harmlessFields = new Set(
  [
    'version runtimeVersion prometheusVersion hostName instance clusterId recordHash',
    'name node address store zone waitsFor connectionClass',
    'state presence level kind outcome text underWay',
  ].flatMap((names) => names.split(' ')),
);

function withoutTexts(value: unknown, field = ''): unknown {
  if (typeof value === 'string') return value === '' || harmlessFields.has(field) ? value : leftOut;
  if (Array.isArray(value)) return value.map((item) => withoutTexts(item, field));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, withoutTexts(item, name)]));
}

/** Options name the files of secrets, but a URL may have a token in any of its parts. */
const withoutUrls = (flags: object): object =>
  Object.fromEntries(
    Object.entries(flags).map(([name, text]) => [name, text && name.endsWith('-url') ? leftOut : text]),
  );

interface Item {
  readonly file: string;
  readonly path: string;
  /** Throws if the body is not that of a node. */
  readonly contentOf: (body: Buffer) => Uint8Array;
  /** The duration of a profile. */
  readonly seconds?: number;
}

function demand(isOfNode: boolean): void {
  if (!isOfNode) throw new Error('200 is not a response from a Timbala node');
}

const page = (name: string, clean: (data: object) => unknown): Item => ({
  file: `${name}.json`,
  path: `/api/v1/status/${name}`,
  contentOf(body) {
    demand(body.toString().startsWith('{"status":"success"'));
    const { data } = JSON.parse(body.toString()) as { data: object };
    return Buffer.from(`${JSON.stringify(clean(data), undefined, 2)}\n`);
  },
});

const pages: readonly Item[] = [
  page('node', (data) => withoutTexts({ ...data, options: undefined })),
  page('storage', withoutTexts),
  page('cluster', withoutTexts),
  page('flags', withoutUrls),
  {
    file: 'metrics.txt',
    path: '/metrics',
    contentOf(body) {
      demand(body.includes('\ntimbala_build_info{'));
      return Buffer.from(body.toString().replaceAll(/(?<=alertmanager="\w+:\/\/)(?:[^"]*@)?([^"/]*)[^"]*/g, '$1'));
    },
  },
];

const profile = (file: string, name: string, seconds: number): Item => ({
  file,
  path: `/debug/pprof/${name}?seconds=${seconds}`,
  seconds,
  contentOf(body) {
    demand(body[0] === 0x1f && body[1] === 0x8b);
    return body;
  },
});

/** Throws an error that says why, and what to do. */
async function fetchItem(node: AskedNode, { path, contentOf, seconds }: Item): Promise<Uint8Array> {
  const signal = AbortSignal.timeout(patienceMs + (seconds ?? 0) * secondMs);
  const answer = await tryNode(node, path, { signal });
  if ('reason' in answer) throw new Error(signal.aborted ? 'no response in time' : failureText(node, answer));
  const { status, body } = answer;
  if (status === 200) return contentOf(body);
  const text = body.toString();
  if (/^(?:ADMIN_DISABLED|PROFILE_\w+): /.test(errorIn(text))) throw new Error(errorIn(text));
  throw new Error(failureText(node, answerFailure(node, status, text, seconds === undefined ? 'read' : 'admin')));
}

export interface ReportPorts extends ProgressPorts {
  print(text: string): void;
}

/** Throws CLUSTER_NOT_REACHED if the node gives nothing, and FILE_NOT_WRITTEN. */
export async function runReportCommand(command: ReportCommand, ports: ReportPorts): Promise<void> {
  const node = nodeAt(command.httpAddress);
  const startMs = ports.clock.nowMs();
  const name = `timbala-report-${new Date(startMs).toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
  const files = new Map<string, Uint8Array>();
  const failures = new Map<string, string>();
  const add = async (item: Item): Promise<void> => {
    try {
      files.set(`${name}/${item.file}`, await fetchItem(node, item));
    } catch (error) {
      failures.set(item.file, errorMessage(error));
    }
  };
  await Promise.all(pages.map(add));
  if (files.size === 0) throw new TimbalaError('CLUSTER_NOT_REACHED', `${node.url}: ${[...failures.values()][0]}`);
  if (command.seconds > 0) {
    ports.tell(`Taking two profiles of ${command.seconds} s each.\n`);
    await add(profile('cpu.pb.gz', 'profile', command.seconds));
    await add(profile('heap.pb.gz', 'heap', command.seconds));
  }
  for (const [file, reason] of failures) ports.tell(`The report lacks ${file}: ${reason}\n`);
  // Without the reasons, which may quote a proxy.
  if (failures.size > 0) files.set(`${name}/missing.txt`, Buffer.from(`${[...failures.keys()].join('\n')}\n`));
  const output = command.output ?? `${name}.tar.gz`;
  const entries = Array.from(files, ([path, data]) => ({ name: path, data }));
  await writeTextFile([createTar(entries, { attrs: { mtime: startMs, mode: '644', uid: 0, gid: 0 } })], output);
  ports.print(`${output}\n`);
}
