// The tenant of the present request. Its label is added to each new series, and its salt to each hash by which something is recognized:
// two tenants may send the same bytes. The tenant `default` has neither.
import { sipHash128 } from '../common/siphash.ts';
import { longSymbolKeyAddress, tenantAddress, tenantSaltAddress } from './layout.ts';

/** Length of the name at tenantAddress. 0 for `default`. */
export let tenantBytes: u32 = 0;
export let saltLow: u64 = 0;
export let saltHigh: u64 = 0;

export function setTenant(bytesCount: u32): void {
  tenantBytes = bytesCount;
  saltLow = 0;
  saltHigh = 0;
  if (bytesCount == 0) return;
  sipHash128(tenantAddress, bytesCount, load<u64>(longSymbolKeyAddress), load<u64>(longSymbolKeyAddress, 8), tenantSaltAddress);
  saltLow = load<u64>(tenantSaltAddress);
  saltHigh = load<u64>(tenantSaltAddress, 8);
}
