import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobProblems } from './job-problems.ts';

/** A member is its zone, a colon, and a letter for each job. An exempt job has a capital. `?`: it has not told them. */
function problemsOf(...members: string[]): string[] {
  const all = members.map((text, index) => {
    const [zone = '', letters = ''] = text.split(':');
    const jobs = {
      shared: letters.match(/[a-z]/g) ?? [],
      exempt: (letters.match(/[A-Z]/g) ?? []).map((job) => job.toLowerCase()),
    };
    return { name: `n${index}`, zone, jobs: letters === '?' ? undefined : jobs };
  });
  return jobProblems(all).map(({ what, nodes }) => `${nodes.join()}: ${what.replace(/\..*/, '')}`);
}

test('jobs of one member, or of one zone, are a problem', () => {
  assert.deepEqual(problemsOf(':abc', ':cd', ':'), [
    'n0: Only this member scrapes the jobs a, b',
    'n1: Only this member scrapes the job d',
  ]);
  assert.deepEqual(problemsOf('x:ab', 'x:a', 'y:b'), ['n0,n1: Only members in the zone x scrape the job a']);
  assert.deepEqual(problemsOf(':abcdefg', ':'), ['n0: Only this member scrapes the jobs a, b, c, d, e and 2 more']);
});

test('they are none if the cluster has no other member or zone, while a job changes, or if a member has not told', () => {
  for (const members of [[':a'], ['x:a', 'x:a', 'x:'], [':a', ':a', 'y:'], [':a', ':A', ':'], [':a', ':?', ':']])
    assert.deepEqual(problemsOf(...members), [], members.join());
});
