// A selector with further matchers.
import { type Labels, labelText, quoted } from '../../base/series.ts';
import type { Selection } from '../editor/selectors.ts';

/** Selects only those of its series that have these labels. */
export function narrowed(selection: Selection, labels: Labels): Selection {
  const matchers = Object.entries(labels).map(([name, value]) => `${labelText(name)}=${quoted(value)},`);
  const braced = selection.selector.includes('{') ? selection.selector : `${selection.selector}{}`;
  return { ...selection, selector: braced.replace('{', () => `{${matchers.join('')}`) };
}
