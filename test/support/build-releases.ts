// `npm run earlier-releases` builds each earlier release once. Otherwise the tests that first need one would all build it at the same time.
import { release, releaseVersions } from './last-release.ts';

for (const version of releaseVersions) console.log(`${version}: ${release(version)}`);
