// The course of cluster.ts with few queries. `npm run bucket-test` asks 5,000.
import { test } from 'node:test';
import { withoutS3 } from '../support/s3-server.ts';
import { runBucketCluster } from './cluster.ts';

test('a cluster with a real bucket answers as a node with local parts does', { skip: withoutS3 }, (t) =>
  runBucketCluster(100, (line) => t.diagnostic(line)),
);
