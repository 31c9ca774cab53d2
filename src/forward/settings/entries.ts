// Reads the entries of `remote_write` that `timbala.forward` names. The others are not even checked, because they may be meant for a
// Prometheus that writes to this very node.
import * as z from 'zod';
import { errorText } from '../../base/index.ts';
import type { ConfigFile } from '../../documents/yaml/index.ts';
import { checkHeader, checkLogIns, type FilesAndChecks, type RefuseKeys } from '../../targets/index.ts';
import { firstVersionMessage, type forwardShape, idleKeys, remoteWriteShape, signingKeys } from './entry-shape.ts';

const entriesMax = 8;
const reservedHeader =
  /^(?:authorization|host|connection|user-agent|content-\w+|(?:accept|transfer)-encoding|x-prometheus-remote-write-version)$/i;

/** Plain data, which a worker can receive. It has secrets. */
export interface ForwardEntry extends z.output<typeof remoteWriteShape> {
  readonly tenant: string;
  /** Whether it also gets what senders push. */
  readonly pushed: boolean;
  /** Of the file that has it. */
  readonly path: string;
}

/** Each text has its line. */
export interface ForwardSettings {
  readonly entries: readonly ForwardEntry[];
  /** The entries that are neither forwarded to nor declined, each with both choices. */
  readonly ignored: readonly string[];
  /** The keys that have no effect. */
  readonly idle: readonly string[];
  /** The files of secrets and certificates that can't be used now. Only their entries pause. */
  readonly unusable: readonly string[];
}

/** The name of each entry of `remote_write`, whatever else it has. It is empty if the entry has none. */
export const entryNamesIn = (file: ConfigFile): string[] =>
  z
    .array(z.object({ name: z.string() }).catch({ name: '' }))
    .catch([])
    .parse(file.valueAt(['remote_write']))
    .map(({ name }) => name);

/** `path`: of `file`. Throws CONFIG_FILE. */
export function forwardingAt(
  file: ConfigFile,
  path: string,
  around: FilesAndChecks,
  chosen: z.output<typeof forwardShape>,
): ForwardSettings {
  const names = entryNamesIn(file);
  const idle: string[] = [];
  const unusable: string[] = [];
  const entries = chosen.map(({ name, tenant, pushed }, position): ForwardEntry => {
    const mistake = (what: string) => file.mistake(['timbala', 'forward', `${position}`], what, 'timbala.forward');
    const index = names.indexOf(name);
    const lastIndex = names.lastIndexOf(name);
    if (position >= entriesMax) throw mistake(`a node forwards to at most ${entriesMax} entries`);
    if (chosen.findIndex((other) => other.name === name) < position)
      throw mistake(`${name} is listed twice; each tenant needs its own entry in remote_write`);
    if (index < 0) throw mistake(`no entry of remote_write has the name ${name}; add name: ${name} to one`);
    if (lastIndex > index) throw file.mistake(['remote_write', `${lastIndex}`, 'name'], 'another entry has this name');
    const at = ['remote_write', `${index}`];
    idle.push(...idleKeysAt(file, at));
    return {
      ...entryAt(file, path, at, around, (error) => void unusable.push(errorText(error))),
      tenant,
      pushed,
      path,
    };
  });
  const isDeclined = file.saysNull(['timbala', 'forward']);
  const declining = file.valueAt(['timbala']) ? 'forward: null in the section timbala' : 'timbala: {forward: null}';
  const otherwise = chosen.length > 0 ? 'remove the entry' : `remove the entry, or write ${declining}`;
  const ignored = names.flatMap((name, index) => {
    if (isDeclined || chosen.some((each) => each.name === name)) return [];
    const step = name ? `add {name: ${JSON.stringify(name)}}` : 'give the entry a name, and add {name: NAME}';
    return (
      `${file.placeOf(['remote_write', `${index}`])}: this entry of remote_write gets no samples. ` +
      `To send them, ${step} to the list timbala.forward. To send none, ${otherwise}`
    );
  });
  return { entries, ignored, idle, unusable };
}

function entryAt(
  file: ConfigFile,
  path: string,
  at: readonly string[],
  around: FilesAndChecks,
  tolerate: (error: unknown) => void,
): z.output<typeof remoteWriteShape> {
  const refuse: RefuseKeys = (keys, what) => {
    throw file.mistake([...at, ...keys], what);
  };
  const entry = file.parseLaxly(remoteWriteShape, at);
  for (const key of signingKeys.filter((each) => each in entry))
    refuse([key], 'is not supported; send through a proxy that adds this authentication');
  if (entry.protobuf_message !== firstVersionMessage)
    refuse(['protobuf_message'], 'only remote write 1.0 is supported; remove this line');
  if (entry.convert_nhcb_to_classic)
    refuse(['convert_nhcb_to_classic'], 'is not supported; set always_scrape_classic_histograms in the jobs instead');
  for (const [name, value] of entry.headers) {
    if (reservedHeader.test(name)) refuse(['headers', name], "can't be set here; remove it");
    checkHeader('headers', name, value, (key, what) => refuse([key], what));
  }
  checkLogIns(entry, path, around, refuse, tolerate);
  return entry;
}

function idleKeysAt(file: ConfigFile, at: readonly string[]): string[] {
  const { entry, ...sections } = idleKeys;
  const inner = Object.entries(sections).flatMap(([name, keys]) => keys.map((key) => [name, key]));
  const valueOf = (keys: readonly string[]): unknown => file.valueAt([...at, ...keys]);
  const named = (keys: readonly string[]): string => `${file.placeOf([...at, ...keys])}: ${keys.join('.')}`;
  return [...[...entry, 'enable_http2'].map((key) => [key]), ...inner].filter(valueOf).map(named);
}
