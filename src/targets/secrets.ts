// Masks what must not leave a node: passwords, keys, headers, and the values of URL parameters, in which tokens are common.
import { hiddenText, maskedQuery, maskedUrl } from '../base/index.ts';
import type { Labels } from '../model/index.ts';

const secretKeys =
  /^(?:password|credentials|(bearer_)?token|(access_|secret_)?key|client_secret|\w*params|\w*headers|proxy_connect_header|__param_.*)$/s;

/** Also for an address without a scheme. The expressions of relabeling stay as they are. */
const maskedText = (text: string): string =>
  maskedUrl(text.replace(/^[\w.%-]+:(?!\/\/)\S*@/, `${hiddenText}@`)).replace(/\?[\w.-]+=.*/s, maskedQuery);

/** Labels that do not begin with __ are stored with each sample, and are no secrets. */
export function maskedLabels(labels: Labels): Record<string, string> {
  const masked = (name: string, value: string): string =>
    name.startsWith('__param_') ? hiddenText : name.startsWith('__') ? maskedUrl(value) : value;
  return Object.fromEntries(labels.entries().map(([name, value]) => [name, masked(name, value)]));
}

/** For a part of the file. */
export function maskedSettings(value: unknown, isSecret = false): unknown {
  if (typeof value === 'string') return isSecret ? hiddenText : maskedText(value);
  if (Array.isArray(value)) return value.map((each) => maskedSettings(each, isSecret));
  if (typeof value !== 'object' || value === null) return value;
  const setsParameter = 'target_label' in value && String(value.target_label).startsWith('__param_');
  const hides = (key: string, inner: unknown): boolean =>
    secretKeys.test(key) ||
    (key === 'replacement' && setsParameter && inner !== '$1') ||
    (/^(?:proxy_url|server|api_server|host|endpoint)$/.test(key) && String(inner).includes('@'));
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, maskedSettings(inner, isSecret || hides(key, inner))]),
  );
}
