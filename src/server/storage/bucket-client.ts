// The bucket as a thread of storage reaches it: through the main thread.
import { RpcPeer, TimbalaError } from '../../base/index.ts';
import { type BucketPort, rangesBytesMax } from '../../storage/index.ts';
import type { RoleContext } from '../common/role.ts';
import { answerHeaderBytes, answerStates, answerViews, type BucketHandlers } from './bucket-protocol.ts';

/** To be called once in a thread. */
export function bucketOf({
  channels,
  ports: { waitWhileZero },
}: Pick<RoleContext, 'channels' | 'ports'>): BucketPort | undefined {
  if (!channels['bucket']) return undefined;
  const main = new RpcPeer<BucketHandlers>(channels['bucket']);
  let answer: SharedArrayBuffer | undefined;
  return {
    objects: {
      put: (key, bytes) => main.call('put', { key, bytes }),
      get: (key, range) => main.call('get', { key, range }),
      remove: (key) => main.call('remove', key),
      async *list(prefix) {
        yield* await main.call('list', prefix);
      },
    },
    getNow(ranges) {
      if (!waitWhileZero)
        throw new TimbalaError('BUCKET_UNAVAILABLE', 'this worker has no thread in which it could wait');
      answer ??= new SharedArrayBuffer(answerHeaderBytes + rangesBytesMax);
      const { state, lengths, bytes } = answerViews(answer);
      Atomics.store(state, 0, answerStates.waiting);
      main.notify('fill', { ranges, answer });
      waitWhileZero(state);
      if (state[0] !== answerStates.filled) {
        const code = state[0] === answerStates.notFound ? 'OBJECT_NOT_FOUND' : 'BUCKET_UNAVAILABLE';
        throw new TimbalaError(code, Buffer.from(bytes.subarray(0, lengths[0])).toString());
      }
      let end = 0;
      return ranges.map(({ sizeBytes }, index) => bytes.subarray(end, (end += sizeBytes)).subarray(0, lengths[index]));
    },
  };
}
