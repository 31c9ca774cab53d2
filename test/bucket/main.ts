// `npm run bucket-test [-- QUERIES]`: the course of cluster.ts.
import { runBucketCluster } from './cluster.ts';

await runBucketCluster(Number(process.argv[2] ?? 5000), console.log);
