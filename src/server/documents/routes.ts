// The routes that show and change cluster documents.
import { changeDocumentsHandler, type DocumentControl, documentsHandler } from '../../api/index.ts';
import type { HttpHandler } from '../../ports/index.ts';
import { type NodeRoute, route } from '../common/route.ts';
import { documentsOf } from '../tenants/documents.ts';
import type { TenantSwitch } from '../tenants/switch.ts';

export function documentRoutes(documents: DocumentControl, tenantSwitch: TenantSwitch): NodeRoute[] {
  const show: HttpHandler = (request) => documentsHandler(documentsOf(request, documents, tenantSwitch))(request);
  const change: HttpHandler = (request) =>
    changeDocumentsHandler(documentsOf(request, documents, tenantSwitch))(request);
  return [
    route('read', 'GET /api/v1/documents', 'The stored settings (limits, global and rules), or the text of one', show, {
      parameters: 'name',
      tenancy: 'own',
    }),
    route('rules', 'POST /api/v1/documents', 'Changes stored settings', change, {
      bodyType: 'application/json',
      tenancy: 'own',
    }),
  ];
}
