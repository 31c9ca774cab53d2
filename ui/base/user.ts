// Who is logged in, and for which tenant the pages ask.
import { signal } from '@preact/signals';
import { ask, chosenTenant } from './node-api.ts';

/** `data` of /api/v1/status/user. */
export interface User {
  readonly isLogInOn: boolean;
  readonly name: string;
  /** Only if the user is bound, like the next. `*`: all. */
  readonly tenants?: readonly string[];
  readonly isOperator?: boolean;
}

/** Undefined until the node has answered. */
export const user = signal<User | undefined>(undefined);

/** Whether the pages about the node and the cluster are open to this user. False until that is known. */
export const seesNode = (): boolean => user.value !== undefined && user.value.isOperator !== false;

/** Empty: all tenants of the user. Every page and every cache has the data of the earlier choice, so the page is loaded again. */
export function chooseTenant(tenant: string): void {
  chosenTenant.value = tenant;
  location.reload();
}

/** Throws ApiFailure. */
export async function askUser(ended: AbortSignal): Promise<void> {
  const { data } = await ask<User>('status/user', {}, ended);
  const isAllowed = ['*', chosenTenant.value].some((name) => data.tenants?.includes(name));
  // Another user may have chosen it in this browser.
  if (chosenTenant.value !== '' && !isAllowed) chooseTenant('');
  user.value = data;
}
