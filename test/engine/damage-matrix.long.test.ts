import { suite, test } from 'node:test';
import { checkDamage, damagesOf, makeSituations } from './damage-matrix.ts';

suite('every kind of damage to every kind of file', async () => {
  const situations = await makeSituations();
  for (const [index, situation] of situations.entries()) {
    test(`after ${situation.name}`, async () => {
      let count = 0;
      // Each test does a quarter of them, and different ones after each change; `npm run trial -- damage` does all.
      for (const damage of damagesOf(situation, 1)) if (count++ % 4 === index) await checkDamage(situation, damage);
    });
  }
});
