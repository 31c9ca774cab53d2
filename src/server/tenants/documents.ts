// The cluster documents as one request sees and changes them. A group of rules belongs to its tenant. `global` is for those who are not
// bound, and `limits` for operators: it names all tenants, and can make their samples expire. Tokens have routes of their own.
import { ApiError, type DocumentControl, overseenBy } from '../../api/index.ts';
import { groupOfName, limitsName, tenantOfName, tokenOfName } from '../../documents/index.ts';
import { defaultTenant, hasTenant } from '../../model/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import { tenantNeeded } from './choice.ts';
import type { TenantSwitch } from './switch.ts';

export function documentsOf(request: HttpRequest, all: DocumentControl, tenantSwitch: TenantSwitch): DocumentControl {
  const { user, tenant, isOperator, isBound } = request;
  const owns = (name: string): boolean => {
    const owner = tenantOfName(name);
    if (owner !== undefined) return hasTenant(overseenBy(request), owner);
    return isOperator === true || (!isBound && name !== limitsName);
  };
  return {
    present: () =>
      all
        .present()
        .filter(({ name }) => tokenOfName(name) === undefined)
        .filter(({ name }) => owns(name) || (!isBound && !tenantSwitch.isOn && !groupOfName(name))),
    placeOf: (name) => (isBound && !isOperator ? undefined : all.placeOf(name)),
    async change(wish) {
      if (wish.documents.some(({ name }) => tokenOfName(name) !== undefined))
        throw new ApiError('bad_data', 'DOCUMENT_INVALID: only timbala token changes tokens; nothing was changed');
      const foreign = wish.documents.find(({ name }) => !owns(name));
      if (foreign) {
        const what = `DOCUMENT_REFUSED: ${JSON.stringify(user)} may not change ${JSON.stringify(foreign.name)}`;
        const needed = tenantOfName(foreign.name) === undefined ? 'an operator' : 'a user of its tenant';
        throw new ApiError('forbidden', `${what}, which needs ${needed}; nothing was changed`);
      }
      if (tenant === undefined && (wish.replaces ?? []).length > 0) throw tenantNeeded();
      const hasTenants = wish.documents.some(({ name }) => (tenantOfName(name) ?? defaultTenant) !== defaultTenant);
      if (hasTenants && !wish.isTrial) await tenantSwitch.turnOn();
      return all.change({ ...wish, tenant });
    },
  };
}
