// `npm run trial -- bucket [QUERIES]`: the courses of cluster.ts and last-release.ts.
import { runBucketCluster } from './cluster.ts';
import { runBesideLastRelease } from './last-release.ts';

await runBucketCluster(Number(process.argv[2] ?? 5000), console.log);
await runBesideLastRelease(console.log);
