// The metrics of a node that has a bucket, or parts in one.
import type { ShownBucket } from '../../api/index.ts';
import { family, type MetricFamily, single } from '../common/metric-registry.ts';

export function bucketFamilies(bucket: ShownBucket): MetricFamily[] {
  const { requests } = bucket;
  return [
    single('timbala_bucket_up', '0 while samples in the bucket cannot be read.', Number(bucket.state !== 'away')),
    single('timbala_bucket_parts', 'Data files that have moved to the bucket.', bucket.partsCount),
    single('timbala_bucket_parts_bytes', 'Size of the data files in the bucket.', bucket.partsBytes),
    single(
      'timbala_bucket_kept_bytes',
      'Local disk space used by the data files that are in the bucket.',
      bucket.keptBytes,
    ),
    single(
      'timbala_bucket_waiting_bytes',
      'Size of the data files that wait to move to the bucket, or back.',
      bucket.leavingBytes + bucket.returningBytes,
    ),
    single('timbala_bucket_cache_bytes', 'Size of the cache on disk.', bucket.cacheBytes),
    single('timbala_bucket_moves_total', 'Data files that have moved to the bucket, or back.', bucket.movesTotal),
    single(
      'timbala_bucket_work_failures_total',
      'Failed attempts to move a data file or to remove objects.',
      bucket.failuresTotal,
    ),
    family(
      'timbala_bucket_requests_total',
      'Requests to the bucket. Repeated attempts and further pages of a list are not counted.',
      (['get', 'put', 'list', 'remove'] as const).map((kind) => [requests[kind], 'kind', kind]),
    ),
    single('timbala_bucket_requests_failed_total', 'Requests whose attempts have all failed.', requests.failed),
    single('timbala_bucket_read_bytes_total', 'Bytes that were read from the bucket.', requests.readBytes),
    single('timbala_bucket_written_bytes_total', 'Bytes that were written to the bucket.', requests.writtenBytes),
  ];
}
