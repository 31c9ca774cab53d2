import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findSections } from './sections.ts';

test('a question, or another form of its words, finds the section', () => {
  const sections = [
    { link: 'restore', page: 'Backup', heading: 'Restore', text: 'Start an empty node.' },
    { link: 'run', page: 'Timbala', heading: 'Run a query', text: 'It has no time limit.' },
  ];
  const cases = {
    'How do I restore a backup?': ['restore'],
    'restoring backups': ['restore'],
    'running queries': ['run'],
    'restore --from': [],
    it: ['run'],
  };
  for (const [search, links] of Object.entries(cases))
    assert.deepEqual(
      findSections(sections, search).map(({ link }) => link),
      links,
      search,
    );
});
