// A proxy such as vmauth confines its users by parameters that only VictoriaMetrics applies. A node that ignored them would show those
// users all series, so it refuses the request.
import { unescape } from 'node:querystring';
import { ApiError } from './errors.ts';

const restrictingName = /^extra_(?:label|filters)(?:\[\])?$/;

/** `text` is urlencoded. A malformed or empty value counts too, although Parameters drops it. Throws ApiError. */
export function refuseRestrictions(text: string): void {
  for (const [, written = ''] of text.matchAll(/(?:^|&)([e%][^&=]{10,44})(?![^&=])/g)) {
    const name = unescape(written);
    if (!restrictingName.test(name)) continue;
    throw new ApiError(
      'bad_data',
      `RESTRICTION_UNSUPPORTED: Timbala does not apply the parameter ${name}, and would return all series; ` +
        'confine readers with series (docs/operating/sign-on.md) or tenants (docs/operating/tenants.md), or put the filter into the query',
    );
  }
}
