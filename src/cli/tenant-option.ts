// The option --tenant.
import { TimbalaError } from '../base/index.ts';
import { isTenantName, tenantNameExpected } from '../model/index.ts';
import type { CommandOptions, OptionTable } from './command-options.ts';

export const tenantOption: OptionTable = {
  tenant: ['NAME', 'the tenant; needed only if the user has several tenants. See docs/operating/tenants.md'],
};

/** Throws COMMAND_INVALID. */
export function tenantOf(options: CommandOptions): string | undefined {
  const [tenant, second] = options.all('tenant');
  if (second !== undefined) throw options.refuse('--tenant is given twice');
  if (tenant === undefined || isTenantName(tenant)) return tenant;
  throw new TimbalaError('COMMAND_INVALID', `--tenant=${tenant}; ${tenantNameExpected}`);
}
