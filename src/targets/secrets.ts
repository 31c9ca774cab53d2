// Masks what must not leave a node: passwords, keys, headers, and the values of most URL parameters, in which tokens are common.
import { hiddenText, isPublicParameter, maskedQuery, maskedUrl } from '../base/index.ts';
import type { Labels } from '../model/index.ts';

const secretKeys =
  /^(?:password|credentials|(bearer_)?token|(access_|secret_)?key|client_secret|\w*params|\w*headers|proxy_connect_header|__param_.*)$/s;

/** Also for an address without a scheme. The expressions of relabeling stay as they are. */
const maskedText = (text: string): string =>
  maskedUrl(text.replace(/^[\w.%-]+:(?!\/\/)\S*@/, `${hiddenText}@`)).replace(/\?[\w.-]+=.*/s, maskedQuery);

/** `key`: of a label. */
const isPublicLabel = (key: string, value: unknown): boolean =>
  key.startsWith('__param_') && isPublicParameter(key.slice('__param_'.length), String(value));

/** Labels that do not begin with __ are stored with each sample, and are no secrets. */
export function maskedLabels(labels: Labels): Record<string, string> {
  const masked = (name: string, value: string): string =>
    name.startsWith('__param_') && !isPublicLabel(name, value)
      ? hiddenText
      : name.startsWith('__')
        ? maskedUrl(value)
        : value;
  return Object.fromEntries(labels.entries().map(([name, value]) => [name, masked(name, value)]));
}

const isMapping = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** The `params` of a job. */
const maskedParameters = (parameters: object): unknown =>
  Object.fromEntries(
    Object.entries(parameters).map(([name, values]) => [
      name,
      maskedSettings(values, !isPublicParameter(name, String(values))),
    ]),
  );

/** For a part of the file. */
export function maskedSettings(value: unknown, isSecret = false): unknown {
  if (typeof value === 'string') return isSecret ? hiddenText : maskedText(value);
  if (Array.isArray(value)) return value.map((each) => maskedSettings(each, isSecret));
  if (!isMapping(value)) return value;
  const target = 'target_label' in value ? String(value.target_label) : '';
  const hides = (key: string, inner: unknown): boolean =>
    (secretKeys.test(key) && !isPublicLabel(key, inner)) ||
    (key === 'replacement' && target.startsWith('__param_') && inner !== '$1' && !isPublicLabel(target, inner)) ||
    (/^(?:proxy_url|server|api_server|host|endpoint)$/.test(key) && String(inner).includes('@'));
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [
      key,
      key === 'params' && !isSecret && isMapping(inner)
        ? maskedParameters(inner)
        : maskedSettings(inner, isSecret || hides(key, inner)),
    ]),
  );
}
