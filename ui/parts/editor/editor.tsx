// An editor for one PromQL expression. Enter runs it, Shift and Enter begins a line; Tab takes what is offered, or goes on to the next
// control.
import {
  acceptCompletion,
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
  completionKeymap,
  type CompletionSource,
} from '@codemirror/autocomplete';
import { standardKeymap, history, historyKeymap, insertNewlineAndIndent } from '@codemirror/commands';
import { bracketMatching } from '@codemirror/language';
import { EditorState, type Extension, StateEffect } from '@codemirror/state';
import { drawSelection, EditorView, keymap, placeholder } from '@codemirror/view';
import { useEffect, useRef } from 'preact/hooks';
import { promql } from './language.ts';
import { editorTheme } from './theme.ts';

interface EditorProps {
  readonly label: string;
  /** What it begins with. A new text from outside needs a new editor: somebody may be typing in this one. */
  readonly initialText: string;
  readonly complete: CompletionSource;
  /** Called at the first change of the text. */
  readonly loadLint: () => Promise<Extension>;
  readonly onChange: (text: string) => void;
  readonly onRun: () => void;
}

export function ExpressionEditor({ label, initialText, complete, loadLint, onChange, onRun }: EditorProps) {
  const place = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(undefined);
  const latest = useRef({ label, onChange, onRun });
  latest.current = { label, onChange, onRun };
  useEffect(() => {
    if (!place.current) return undefined;
    const run = (): boolean => {
      latest.current.onRun();
      return true;
    };
    let hasLint = false;
    const made = new EditorView({
      parent: place.current,
      state: EditorState.create({
        doc: initialText,
        extensions: [
          editorTheme,
          history(),
          drawSelection(),
          bracketMatching(),
          closeBrackets(),
          autocompletion({ icons: false, activateOnTyping: true }),
          promql(complete),
          placeholder('PromQL, such as rate(http_requests_total[5m])'),
          EditorView.lineWrapping,
          EditorView.contentAttributes.of(() => ({ 'aria-label': latest.current.label, spellcheck: 'false' })),
          keymap.of([...closeBracketsKeymap, ...completionKeymap, ...historyKeymap]),
          keymap.of([
            { key: 'Tab', run: acceptCompletion },
            { key: 'Shift-Enter', run: insertNewlineAndIndent },
            { key: 'Enter', run },
            { key: 'Mod-Enter', run },
            ...standardKeymap,
          ]),
          EditorView.updateListener.of((update) => {
            if (!update.docChanged) return;
            latest.current.onChange(update.state.doc.toString());
            if (!hasLint) void loadLint().then((lint) => made.dispatch({ effects: StateEffect.appendConfig.of(lint) }));
            hasLint = true;
          }),
        ],
      }),
    });
    view.current = made;
    return () => made.destroy();
  }, []);
  // The editor reads its attributes again at each transaction.
  useEffect(() => view.current?.dispatch({}), [label]);
  return <div ref={place} class="editor" />;
}
