// One entry of a list such as `relabel_configs`, with Prometheus's keys. The result is plain data, which a worker can receive.
import type * as z from 'zod';
import { errorText } from '../base/index.ts';
import { anyText, list, oneOf, optionalText, section, wholeNumber } from '../documents/yaml/index.ts';
import { patternOf } from './patterns.ts';

const regex = anyText.superRefine((pattern, context) => {
  try {
    patternOf(pattern);
  } catch (error) {
    context.addIssue(errorText(error));
  }
});
const actions = oneOf(
  'replace',
  'keep',
  'drop',
  'keepequal',
  'dropequal',
  'hashmod',
  'labelmap',
  'labeldrop',
  'labelkeep',
  'lowercase',
  'uppercase',
);
export const relabelStep = section({
  source_labels: list(anyText),
  separator: anyText.default(';'),
  regex: regex.default('(.*)'),
  modulus: wholeNumber.default(0),
  target_label: optionalText,
  replacement: anyText.default('$1'),
  action: anyText
    .toLowerCase()
    .pipe(actions as z.ZodType<z.output<typeof actions>, string>)
    .default('replace'),
})
  .refine(
    ({ action, target_label: target }) => target !== '' || /^(?:keep|drop|label\w+)$/.test(action),
    'this action needs a target_label',
  )
  .refine(({ action, modulus }) => action !== 'hashmod' || modulus > 0, 'hashmod needs a modulus');

export type RelabelStep = z.output<typeof relabelStep>;
