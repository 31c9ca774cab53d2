// Takes the place of a button that needs the role `admin`, and says how to get that role.
import { nodeUrl } from '../base/node-api.ts';
import { isAdmin, seesNode } from '../base/user.ts';

/** `purpose` continues the word "To". A user of some tenants or series must ask an operator anyway, and sees nothing. */
export function AdminNeeded({ purpose }: { readonly purpose: string }) {
  if (isAdmin() || !seesNode()) return null;
  const page = location.href.slice(nodeUrl.href.length);
  return (
    <p class="quiet-text">
      To {purpose}, <a href={new URL(`login?to=${encodeURIComponent(page)}`, nodeUrl).href}>log in</a> with a token from{' '}
      <code>timbala token create NAME --role=admin</code>.
    </p>
  );
}
