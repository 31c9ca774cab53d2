// PromQL for the editor: its grammar, and what is offered while somebody types.
import type { CompletionSource } from '@codemirror/autocomplete';
import { LRLanguage } from '@codemirror/language';
import type { Extension } from '@codemirror/state';
import { parser } from '@prometheus-io/lezer-promql';

const language = LRLanguage.define({
  parser: parser.configure({ top: 'PromQL' }),
  languageData: {
    closeBrackets: { brackets: ['(', '[', '{', "'", '"', '`'] },
    commentTokens: { line: '#' },
  },
});

export function promql(complete: CompletionSource): Extension {
  return [language, language.data.of({ autocomplete: complete })];
}
