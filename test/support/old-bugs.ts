// Puts bugs that the source once had back into it, to show that a scenario still reaches the code for which it was written. Each bug
// replaces one expression, behind a switch that is added as the file is loaded. So the product must be imported after `scenariosWith`.
import assert, { AssertionError } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { test } from 'node:test';

/** The file is named from `src/` on. */
type OldBug = readonly [file: string, right: string, wrong: string];

/** Defines a test that must pass, and for each of these bugs one in which an assertion of `play` must fail. */
type Scenario<BugName> = (title: string, bugs: readonly BugName[], play: () => Promise<void>) => void;

const switchName = 'oldBugThatIsBack';

export function scenariosWith<BugName extends string>(bugs: Readonly<Record<BugName, OldBug>>): Scenario<BugName> {
  const sources = new Map<string, string>();
  for (const [name, [file, right, wrong]] of Object.entries<OldBug>(bugs)) {
    const url = new URL(`../../src/${file}`, import.meta.url);
    const pieces = (sources.get(url.href) ?? readFileSync(url, 'utf8')).split(right);
    assert.equal(pieces.length, 2, `src/${file} must have \`${right}\` once; adapt the bug "${name}" to the code`);
    sources.set(url.href, pieces.join(`(globalThis.${switchName} === ${JSON.stringify(name)} ? ${wrong} : ${right})`));
  }
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      const source = sources.get(url);
      return source === undefined ? loaded : { ...loaded, source };
    },
  });
  return (title, names, play) => {
    test(title, play);
    for (const name of names) {
      test(`the scenario catches ${name}`, async (t) => {
        Reflect.set(globalThis, switchName, name);
        t.after(() => Reflect.deleteProperty(globalThis, switchName));
        await assert.rejects(play, AssertionError);
      });
    }
  };
}
