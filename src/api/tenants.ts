// What handlers ask about the tenants of a request. The middleware has chosen them.
import { defaultTenants, type Tenants } from '../model/index.ts';
import type { HttpRequest } from '../ports/index.ts';

type Asking = Pick<HttpRequest, 'tenants' | 'isOperator'>;

/** Those whose data it reads. */
export const tenantsOf = ({ tenants = defaultTenants }: Asking): Tenants => tenants;

/** Those whose queries, traces and problems it may see. For an operator these are all, whichever data it reads. */
export const overseenBy = (request: Asking): Tenants => (request.isOperator ? 'all' : tenantsOf(request));

export interface PageReader {
  readonly tenants: Tenants;
  /** False for the user of a tenant, who must not learn the names of the members. */
  readonly seesNodes: boolean;
}

export const readerOf = (request: Asking & Pick<HttpRequest, 'isBound'>): PageReader => ({
  tenants: overseenBy(request),
  seesNodes: request.isOperator === true || !request.isBound,
});
