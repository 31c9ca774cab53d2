// Objects as text, for the tests of this folder.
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
