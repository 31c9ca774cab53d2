// The markup of messages. They name pages of the manual by their paths, under which the node serves them. Such a link can lead nowhere
// else, whoever wrote it.
import type { ComponentChildren } from 'preact';
import { nodeUrl } from '../base/node-api.ts';

const mention = /(?<![\w/.-])(docs\/[\w/-]+\.md(?:#[\w-]+)?)/;

export const withManualLinks = (text: string): ComponentChildren =>
  text.split(mention).map((part, index) => (index % 2 === 0 ? part : <a href={nodeUrl.href + part}>{part}</a>));

/** Backticks within a word or behind an operator belong to a quoted text, such as a string of PromQL. */
const code = /(?<![^\s(])`([^`\n]+)`(?![^\s.,:;)])/;

/** For the node's own sentences, which have commands and keys between backticks. */
export const withCodeAndLinks = (text: string): ComponentChildren =>
  text.split(code).map((part, index) => (index % 2 === 0 ? withManualLinks(part) : <code>{part}</code>));
