// `npm run trial -- damage [DENSITY]`: runs the whole damage matrix, with DENSITY places in each file (default 12). It reports
// every failure, not only the first. The exit status is 1 if there is any.
import { errorMessage } from '../../src/base/index.ts';
import { checkDamage, damagesOf, makeSituations } from './damage-matrix.ts';

const density = Number(process.argv[2] ?? 12);
if (!Number.isInteger(density) || density < 1) {
  console.error('usage: npm run trial -- damage [DENSITY], a number of places from 1 on');
  process.exit(2);
}
let failuresCount = 0;
for (const situation of await makeSituations()) {
  let count = 0;
  for (const damage of damagesOf(situation, density)) {
    count++;
    try {
      await checkDamage(situation, damage);
    } catch (error) {
      failuresCount++;
      console.error(`after ${situation.name}, ${damage.path} ${damage.kind}: ${errorMessage(error).slice(0, 600)}`);
    }
  }
  console.log(`after ${situation.name}: ${count} damages`);
}
console.log(
  failuresCount === 0 ? 'nothing was lost but what was damaged, and all was reported' : `${failuresCount} failures`,
);
process.exit(failuresCount === 0 ? 0 : 1);
