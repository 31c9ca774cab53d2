// Underlines the mistakes in an expression. It is loaded when somebody begins to write.
import { linter } from '@codemirror/lint';
import { HybridLint } from '@prometheus-io/codemirror-promql/dist/esm/lint/hybrid.js';

export const lint = linter(new HybridLint().promQL());
