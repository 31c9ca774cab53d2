// An ObjectStore in a bucket of Amazon S3, or of a server with its interface. It uses PutObject, GetObject,
// ListObjectsV2 and DeleteObject. Status 200 alone is no success: a proxy or a web console may answer so to anything.
import { createHash } from 'node:crypto';
import { unescape } from 'node:querystring';
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import { hasCode, mib, reportIfBug } from '../../base/index.ts';
import {
  checkObjectKey,
  checkObjectPrefix,
  isObjectKey,
  type ObjectPlace,
  type ObjectRange,
  type ObjectStore,
  type StoredObject,
} from '../../ports/index.ts';
import type { AwsVariables } from './bucket-address.ts';
import { BucketClient, type BucketPatience } from './bucket-client.ts';
import type { BucketAnswer } from './exchange.ts';
import { elementsOf, textOf } from './xml.ts';

interface ListPage {
  /** Their keys begin at the top of the bucket. */
  readonly objects: readonly StoredObject[];
  readonly nextToken: string | undefined;
}

export class S3Objects implements ObjectStore {
  readonly place: string;
  readonly server: string;
  readonly #client: BucketClient;
  #hasListed = false;

  private constructor(client: BucketClient) {
    this.place = client.address.place;
    this.server = client.address.url;
    this.#client = client;
  }

  static async open(place: ObjectPlace, variables: AwsVariables, patience?: BucketPatience): Promise<S3Objects> {
    return new S3Objects(await BucketClient.open(place, variables, patience));
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    // If the endpoint has the bucket's name, the server stores the object in a wrong folder. Only a list shows that.
    if (this.#client.address.repeatsBucket && !this.#hasListed) await this.list('').next();
    await this.#client.call({
      ...this.#target(key),
      action: 'write',
      method: 'PUT',
      // The signature covers this header, and so the body. Not every server checks a SHA-256.
      headers: { 'content-md5': await md5Of(bytes), 'content-type': 'application/octet-stream' },
      body: bytes,
      read: ({ headers }) => (headers.etag ? { result: undefined } : 'the response has no ETag'),
      earlierOutcome: async () => {
        const found = await this.get(key).catch(reportIfBug);
        return found && Buffer.compare(found, bytes) === 0 ? { result: undefined } : undefined;
      },
    });
  }

  async get(key: string, range?: ObjectRange): Promise<Uint8Array> {
    return await this.#client.call({
      ...this.#target(key),
      action: 'read',
      method: 'GET',
      // HTTP has no empty range. 416 answers a range that begins after the end.
      ...(range && {
        headers: { range: `bytes=${range.offset}-${range.offset + Math.max(range.sizeBytes, 1) - 1}` },
        alsoStatus: 416,
      }),
      read: (answer) => readObject(answer, range),
    });
  }

  async *list(prefix: string): AsyncGenerator<StoredObject> {
    checkObjectPrefix(this.place, prefix);
    const { url, prefix: top } = this.#client.address;
    // XML can't hold every character of a key, so keys are asked for in URL encoding.
    const first = `${url}/?list-type=2&encoding-type=url&prefix=${encode(top + prefix)}`;
    let token: string | undefined;
    do {
      const asked = token;
      const page: ListPage = await this.#client.call({
        action: 'list',
        object: `${this.place}/${prefix}`,
        method: 'GET',
        url: asked === undefined ? first : `${first}&continuation-token=${encode(asked)}`,
        read: ({ body }) => readPage(new TextDecoder().decode(body), asked),
      });
      this.#hasListed = true;
      for (const object of page.objects) {
        const key = object.key.slice(top.length);
        // Consoles make empty objects that end with a slash, to show them as folders.
        if (object.key.startsWith(top + prefix) && isObjectKey(key)) yield { ...object, key };
      }
      token = page.nextToken;
    } while (token !== undefined);
  }

  async remove(key: string): Promise<void> {
    try {
      await this.#client.call({
        ...this.#target(key),
        action: 'remove',
        method: 'DELETE',
        read: ({ body }) => (body.length === 0 ? { result: undefined } : 'the response is not from an S3 server'),
      });
    } catch (error) {
      // Google's storage says so, unlike Amazon's.
      if (!hasCode(error, 'OBJECT_NOT_FOUND')) throw error;
    }
  }

  #target(key: string): { url: string; object: string } {
    checkObjectKey(this.place, key);
    const { url, prefix } = this.#client.address;
    return { url: `${url}/${(prefix + key).split('/').map(encode).join('/')}`, object: `${this.place}/${key}` };
  }
}

/** As the signature encodes it: some servers check the signature against the text that they have received. */
function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** In steps, because the main thread of a node also answers requests. */
async function md5Of(bytes: Uint8Array): Promise<string> {
  const hash = createHash('md5');
  for (let offset = 0; offset < bytes.length; offset += mib) {
    hash.update(bytes.subarray(offset, offset + mib));
    await yieldToEvents();
  }
  return hash.digest('base64');
}

function readObject(
  { status, headers, body }: BucketAnswer,
  range: ObjectRange | undefined,
): { result: Uint8Array } | string {
  if (status === 416) return { result: new Uint8Array(0) };
  if (status === 206 && range) {
    const [, first, total] = /^bytes (\d+)-\d+\/(\d+)$/.exec(headers['content-range'] ?? '') ?? [];
    if (Number(first) !== range.offset || body.length < Math.min(range.sizeBytes, Number(total) - range.offset)) {
      return 'the response has another range than the request';
    }
    return { result: body.length > range.sizeBytes ? body.slice(0, range.sizeBytes) : body };
  }
  if (status !== 200 || !headers.etag) return `the response with status ${status} is not an object`;
  if (!headers['content-length'] && !headers['transfer-encoding'])
    return 'the response has no length, so it may be cut';
  // A server may ignore a range.
  return { result: range ? body.slice(range.offset, range.offset + range.sizeBytes) : body };
}

/** A list that only seems complete would let a prune remove pieces that are needed, so any doubt is an error. */
function readPage(text: string, askedToken: string | undefined): { result: ListPage } | string {
  const [xml] = elementsOf(text, 'ListBucketResult');
  if (xml === undefined) return 'the response is not a list of objects';
  const isEncoded = textOf(xml, 'EncodingType') === 'url';
  const objects = elementsOf(xml, 'Contents').map((entry) => {
    const key = textOf(entry, 'Key') ?? '';
    return {
      key: isEncoded ? unescape(key.replaceAll('+', ' ')) : key,
      sizeBytes: Number(textOf(entry, 'Size')),
      writtenMs: Date.parse(textOf(entry, 'LastModified') ?? ''),
    };
  });
  if (objects.some(({ key, sizeBytes, writtenMs }) => key === '' || Number.isNaN(sizeBytes + writtenMs))) {
    return 'an object in the list has no key, size or time';
  }
  if (textOf(xml, 'IsTruncated') === 'false') return { result: { objects, nextToken: undefined } };
  const nextToken = textOf(xml, 'NextContinuationToken');
  if (!nextToken || nextToken === askedToken) return 'the list is not complete, and names no next page';
  return { result: { objects, nextToken } };
}
