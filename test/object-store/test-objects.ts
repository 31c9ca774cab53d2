// Objects as text, and programs that use them, for the tests of this folder.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { ObjectRange, ObjectStore, StoredObject } from '../../src/ports/index.ts';

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

export async function textAt(objects: ObjectStore, key: string, range?: ObjectRange): Promise<string> {
  return new TextDecoder().decode(await objects.get(key, range));
}

export async function listed(objects: ObjectStore, prefix = ''): Promise<StoredObject[]> {
  const found = [];
  for await (const object of objects.list(prefix)) found.push(object);
  return found;
}

export async function keysOf(objects: ObjectStore, prefix = ''): Promise<string[]> {
  return (await listed(objects, prefix)).map(({ key }) => key).toSorted();
}

/** Runs a module that has `openObjectStore`, in a process with only these variables and PATH. Returns what it printed. */
export async function runProgram(
  source: string,
  variables: Record<string, string> = {},
  wrapper: readonly string[] = [],
): Promise<string> {
  const head = `import { openObjectStore } from '${import.meta.resolve('../../src/node/objects.ts')}';`;
  const [command, ...words] = [...wrapper, process.execPath, '--input-type=module', '--eval', head + source];
  return (await promisify(execFile)(command, words, { env: { PATH: process.env['PATH'], ...variables } })).stdout;
}
