// The keys of Prometheus's HTTP clients, for jobs and for their discoveries. The files that they name are read when they are used, because
// tokens rotate.
import type * as z from 'zod';
import { anyText, list, oneOf, optionalText, section, textMap } from '../documents/yaml/index.ts';
import { clientKeys } from './client-settings.ts';

export const httpUrl = anyText.refine(
  (given) => /^https?:\/\//.test(given) && URL.canParse(given),
  'expected a URL that begins with http:// or https://',
);

const oauth2 = section({
  client_id: anyText,
  client_secret: optionalText,
  client_secret_file: optionalText,
  grant_type: oneOf('client_credentials').default('client_credentials'),
  token_url: httpUrl,
  scopes: list(anyText),
  endpoint_params: textMap,
  ...clientKeys,
});

/** To be spread into a section. */
export const logInKeys = { ...clientKeys, oauth2: oauth2.optional() };

export type LogInSettings = z.output<z.ZodObject<typeof logInKeys>>;
