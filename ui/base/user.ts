// Who is logged in, and for which tenant the pages ask.
import { signal } from '@preact/signals';
import { ask, chosenTenant } from './node-api.ts';

/** `data` of /api/v1/status/user. */
export interface User {
  readonly isLogInOn: boolean;
  readonly name: string;
  /** Only for a user of the OpenID Connect provider. */
  readonly displayName?: string;
  readonly roles: readonly string[];
  /** Only if the user may read no more than the series of these selectors. */
  readonly series?: readonly string[];
  /** Only if the user is bound, like the next. `*`: all. */
  readonly tenants?: readonly string[];
  readonly isOperator?: boolean;
}

/** Undefined until the node has answered. */
export const user = signal<User | undefined>(undefined);

/** True when the node has answered, or has failed to. */
const isAsked = signal(false);

/** Whether it is worth asking for more than series: rules, targets, problems. False until the node was asked for the user. */
export const isUnrestricted = (): boolean => isAsked.value && user.value?.series === undefined;

/** Whether the pages about the node and the cluster are open to this user. False until that is known. */
export const seesNode = (): boolean => user.value !== undefined && user.value.isOperator !== false && isUnrestricted();

/** Whether to offer what only the role `admin` may do, such as a delete. False until that is known. */
export const isAdmin = (): boolean => user.value?.roles.includes('admin') ?? false;

/** Empty: all tenants of the user. Every page and every cache has the data of the earlier choice, so the page is loaded again. */
export function chooseTenant(tenant: string): void {
  chosenTenant.value = tenant;
  location.reload();
}

/** Throws ApiFailure. */
export async function askUser(ended: AbortSignal): Promise<void> {
  const { data } = await ask<User>('status/user', {}, ended).catch((error: unknown) => {
    isAsked.value = true;
    throw error;
  });
  const isAllowed = ['*', chosenTenant.value].some((name) => data.tenants?.includes(name));
  // Another user may have chosen it in this browser.
  if (chosenTenant.value !== '' && !isAllowed) chooseTenant('');
  user.value = data;
  isAsked.value = true;
}
