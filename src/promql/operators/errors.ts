// Errors of evaluation, with Prometheus's texts.
import { TimbalaError } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';

export function executionError(text: string): TimbalaError {
  return new TimbalaError('PROMQL_EXECUTION', text);
}

/** Two series of a vector have the same labels and a value at the same time. */
export function duplicateLabelsError(): TimbalaError {
  return executionError('vector cannot contain metrics with the same labelset');
}

/** Labels as Prometheus prints them in errors, with the metric name as a label. */
export function bracedLabels(labels: Labels): string {
  const printed = labels.entries().map(([name, value]) => {
    const printedName = /^[a-zA-Z_][a-zA-Z0-9_]*$/.test(name) ? name : JSON.stringify(name);
    return `${printedName}=${JSON.stringify(value)}`;
  });
  return `{${printed.join(', ')}}`;
}
