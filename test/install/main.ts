// `npm run trial -- install [PART …]`: installs Timbala in each way that people do, into empty folders, and does there what everyone
// does first: start, write, query, stop. Takes minutes and needs npm's registry, so `npm test` leaves it out. Packages are made of
// the files as they are; the other installations are clones, so they have the last commit.
import { parts } from './parts.ts';

const named = process.argv.slice(2);
const unknown = named.find((name) => !parts.includes(name));
if (unknown !== undefined) {
  console.error(`There is no part "${unknown}". The parts are: ${parts.join(', ')}`);
  process.exit(2);
}
for (const part of named.length > 0 ? named : parts) await import(`./${part}.ts`);
