// What the checks of a request come to, once the gate has judged its credential: its caller, or why it is refused. A verdict has
// no effects, so a request that is under way can get another.
import { type Admission, type Refusal, refusalBy } from '../../access/index.ts';
import { ApiError, refuseOldCommand, refuseRestrictions, toApiError } from '../../api/index.ts';
import { hasAllTenants } from '../../model/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import type { Origins } from '../common/origins.ts';
import type { Access, NodeRoute } from '../common/route.ts';
import { type SettingOrigins, withSettingNotes } from '../common/setting-notes.ts';
import { type Caller, callerOf, choose, refuseIfRestricted } from '../tenants/choice.ts';

export interface VerdictRules extends SettingOrigins {
  readonly origins: Origins;
  readonly tenantSwitch: { readonly isOn: boolean };
  /** False: requests for `admin` and `rules` routes are refused. */
  readonly isAdminOn: boolean;
}

export interface Verdict {
  readonly caller: Caller;
  /** Undefined: the request may go on. */
  readonly refusal: Refusal | undefined;
}

export const changes = (access: Access): boolean => access !== 'public' && access !== 'read';
export const isAdministration = (access: Access): boolean => access === 'admin' || access === 'rules';

const adminDisabledText =
  'ADMIN_DISABLED: this node runs with --http-admin=off, which turns off deletes and changes to the cluster or its rules; ' +
  'nothing was changed';

export function verdictOn(request: HttpRequest, route: NodeRoute, admission: Admission, rules: VerdictRules): Verdict {
  const { access, tenancy } = route;
  let caller = callerOf(admission);
  let refusal = admission.refusal ?? refusalByOptions(request, route, admission, rules);
  try {
    // A package asks the running node, whatever its release, whether it may stop.
    if (access !== 'public') refuseOldCommand(request, false);
    if (access === 'read' || access === 'backup') refuseRestrictions(request.queryText);
  } catch (error) {
    refusal ??= refusalBy(toApiError(error));
  }
  try {
    refuseIfRestricted(caller, route);
    // Also if the role is missing: a command that may only write learns its tenant from the answer.
    caller = choose(caller, request, tenancy, rules.tenantSwitch.isOn);
  } catch (error) {
    refusal ??= refusalBy(toApiError(error), true);
  }
  return { caller, refusal };
}

function refusalByOptions(
  request: HttpRequest,
  route: NodeRoute,
  { nameless }: Admission,
  rules: VerdictRules,
): Refusal | undefined {
  const { origins, isAdminOn } = rules;
  const isDisabled = isAdministration(route.access) && !isAdminOn && !route.ignoresAdminSwitch;
  let reason = isDisabled ? adminDisabledText : undefined;
  if (changes(route.access)) reason ??= origins.refusal(request);
  if (nameless === 'anonymous') reason ??= origins.anonymousRefusal(request);
  return reason === undefined ? undefined : refusalBy(new ApiError('forbidden', withSettingNotes(reason, rules)));
}

/** Why a request that began as `first` must end. Undefined if it may go on. */
export function reasonToEnd(first: Caller, { caller, refusal }: Verdict): Refusal | undefined {
  if (refusal) return refusal;
  const seesAsMuch = !caller.permitted || JSON.stringify(caller.permitted) === JSON.stringify(first.permitted);
  if (seesAsMuch && hasAllTenants(caller.tenants, first.tenants)) return undefined;
  const what = 'ACCESS_ENDED: the tenants or series of this user have changed during the request; send it again';
  return refusalBy(new ApiError('forbidden', what), true);
}
