// Plain English in the documents (docs/contributing.md): patterns that make a sentence a riddle, and words that have a better one here.
// `<!-- words: allow -->` at the end of a line, or on a line of its own before a table or paragraph, allows what follows there.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { documents, withoutBlocks } from './links.mjs';
import { root } from './runtime.mjs';

/** Sentences with more words than this have to be read twice. */
const sentenceWordsMax = 40;
const allowance = '<!-- words: allow -->';
const machine =
  '(?:node|store|owner|member|peer|process|machine|disk|worker|server|cluster|coordinator|client|thread)s?';

/** What is searched, and what to write instead. */
const patterns = [
  [new RegExp(`\\b${machine},? (?:who|whom|whose turn)\\b`, 'i'), 'machines are "that" or "which", not "who"'],
  [/\b(?:whom|whoever|whomever)\b/i, 'name the actor: "the node that …", "anyone who …"'],
  [/(?:^|[.:;|] )Who (?!may\b|can\b)[a-z]+\b[^?]*$/, 'name the actor: "a node that …"'],
  [
    /(?:^|[.:;|] )What (?:of|is|was|has|had|does|did|comes|came|lies|lay|stands|stood|goes|went) [^?.]*\b(?:is|are|was|were|has|have|stays|goes)\b[^?]*$/,
    'name the thing: "samples that …"',
  ],
  [
    /\b(?:is|are|was|were|be|been) (?:waited for|asked of|looked for|looked after|heard of|done without|made up for|given leave)\b/i,
    'say who does it: "the node waits for …"',
  ],
  [/\bkeepers?\b(?![\w`-])/i, 'the word is "compactor"'],
  [/\bstands? in for\b/i, 'the word is "fallback replica"'],
  [/\bby and by\b|\bby way of\b|\bin vain\b|\bof its own accord\b|\bfor want of\b|\bthe more so\b/i, 'use plain words'],
  [/\b(?:anew|whence|thereof|therein|thereby|hitherto|lest)\b/i, 'use plain words: "again"'],
  [/\bis (?:no|of no) (?:longer )?(?:address|member|form|selector|question|backlog)\b/i, '"is not a …"'],
];

/** Operators search for the terms of their trade, so their pages must not paraphrase them. */
const operatorPatterns = [
  [/\blog-ins?\b/i, 'write "authentication", "credentials" or "login"'],
  [/(?<!certificate )\bauthorit(?:y|ies)\b/i, 'write "CA"'],
  [/\bcertificates? of (?:the |a )?clients?\b/i, 'write "client certificate"'],
  [/(?<!by )\bmistakes?\b/i, 'write "error" or "invalid"'],
  [/\b(?:an|the|its|each|no) answers?\b/i, 'write "response" or "result"'],
  [/\bprocessors\b/i, 'write "CPUs"'],
  [/\bthin(?:s|ned|ning)? out\b/i, 'write "downsample" or "prune"'],
  [/\bsteps? in(?: for\b|[.,;])/i, 'write "fail over"'],
  [/\b[Tt]he pages? \*[A-Z]/, 'put the name first: "the Status page"'],
  [/\bany one (?:node )?may fail\b/i, 'write "the cluster survives the loss of one node"'],
  [/\bin force\b/i, 'write "in effect"'],
  [/\bfolders?\b/i, 'write "directory"'],
  [/\bdiscoveries\b/i, 'write "service discovery"'],
  [/\bgroups? of rules\b/i, 'write "rule group"'],
  [/\bmend(?:s|ed)?\b/i, 'write "fix"'],
];
const operatorPages =
  /^(?:README|CHANGELOG|SECURITY|docs\/(?:operating\/.*|README|benchmarks|glossary|promql|security|untested|upgrade-notes))\.md$/;

/** The modules whose comments are checked, too. */
const checkedModules = [
  'cluster',
  'api',
  'base',
  'cli',
  'client',
  'proof',
  'distributed',
  'documents',
  'export',
  'import',
  'model',
  'node',
  'ports',
  'promql',
  'relabel',
  'rules',
  'scheduler',
  'scrape',
  'server',
  'storage',
  'targets',
  'wasm',
  'wire',
];

/** The comments of a source on their lines, and empty lines in place of everything else. Exported for tests. */
export function commentsOf(source) {
  const comment = /^\s*(?:\/\/|\/?\*+)(?: |$)(.*?)(?:\*\/)?$|\S.*\s\/\/ (.*)$/;
  return source
    .split('\n')
    .map((line) => {
      const [, whole, trailing] = comment.exec(line) ?? [];
      return whole ?? trailing ?? '';
    })
    .join('\n');
}

/** What is wrong with the prose of a text, each with the number of its line. `file` decides which patterns apply. Exported for tests. */
export function* proseProblems(text, file = '') {
  const searched = operatorPages.test(file) ? [...patterns, ...operatorPatterns] : patterns;
  const lines = withoutBlocks(text).split('\n');
  let isAllowed = false;
  let sentence = '';
  for (const [index, line] of lines.entries()) {
    if (line.trim() === '') isAllowed = false;
    if (line.trim() === allowance) isAllowed = true;
    if (isAllowed || line.includes(allowance)) {
      sentence = '';
      continue;
    }
    const prose = line.replace(/`[^`]*`/g, 'x').replace(/\]\([^)]*\)/g, ']');
    for (const [pattern, advice] of searched) {
      const [found] = pattern.exec(prose.replace(/^[\s|*\d.-]+/, '')) ?? [];
      if (found) yield [index + 1, `"${found.trim().slice(0, 60)}": ${advice}`];
    }
    // Cells of tables, items of lists and headings end a sentence.
    const begins = /^\s*(?:[-|#]|\d+\.|$)/.test(prose);
    const parts = (begins ? `\0${prose}` : ` ${prose}`).split(/\0|\||(?<=[.?!:;][)"”*]*)\s/);
    for (const [at, part] of parts.entries()) {
      sentence = at === 0 && !/[.?!:;][)"”*]*$/.test(sentence) ? sentence + part : part;
      const words = sentence.split(/\s+/).filter((word) => /\w/.test(word)).length;
      if (words > sentenceWordsMax) {
        yield [index + 1, `a sentence of more than ${sentenceWordsMax} words: divide it`];
        sentence = '';
      }
    }
  }
}

export function* wordProblems() {
  for (const file of documents()) {
    for (const [line, problem] of proseProblems(readFileSync(join(root, file), 'utf8'), file)) {
      yield `WORDS: ${file}:${line}: ${problem}. To allow it, add ${allowance}`;
    }
  }
  for (const file of checkedModules.flatMap((module) => globSync(`src/${module}/**/*.ts`, { cwd: root }))) {
    for (const [line, problem] of proseProblems(commentsOf(readFileSync(join(root, file), 'utf8')))) {
      yield `WORDS: ${file}:${line}: ${problem}`;
    }
  }
}
