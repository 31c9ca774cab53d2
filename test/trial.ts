// `npm run trial -- NAME [ARGUMENT…]` runs one of trials.ts. Without a name, it lists them.
import { fileURLToPath } from 'node:url';
import { trials } from './trials.ts';

const name = process.argv[2];
const trial = Object.entries(trials).find(([each]) => each === name)?.[1];
if (trial) {
  const entry = new URL(trial.entry, import.meta.url);
  // The trial finds its arguments where it would if it had been started by itself.
  process.argv.splice(1, 2, fileURLToPath(entry));
  await import(entry.href);
} else {
  const list = Object.entries(trials).map(([each, { usage, proves }]) => `  ${each} ${usage}\n      ${proves}`);
  if (name !== undefined) console.error(`There is no trial "${name}".\n`);
  console.log(['usage: npm run trial -- NAME [ARGUMENT…]\n', ...list].join('\n'));
  process.exitCode = name === undefined ? 0 : 2;
}
