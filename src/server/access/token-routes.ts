// The routes of `timbala token`. A client makes the secret and sends only its hash, so no node and no log has it.
import { checkedToken, keyNeededForTokens } from '../../access/index.ts';
import { readChangeParameters, successAnswer } from '../../api/index.ts';
import type { HttpHandler } from '../../ports/index.ts';
import { noAnswer, type NodeRoute, route } from '../common/route.ts';
import type { TokenService } from './tokens.ts';

export function tokenRoutes(tokens: TokenService): NodeRoute[] {
  const list: HttpHandler = async (request) => {
    await readChangeParameters(request, {});
    return successAnswer(tokens.stored);
  };
  const create: HttpHandler = async (request) => {
    const given = await readChangeParameters(request, { once: ['name', 'sha256'], repeated: ['role', 'tenant'] });
    if (!request.mayCreateTokens) throw keyNeededForTokens('timbala token create NAME --role=ROLE');
    const tenants = given.all('tenant');
    const token = checkedToken({
      name: given.get('name'),
      sha256: given.get('sha256'),
      roles: given.all('role'),
      ...(tenants.length > 0 && { tenants }),
    });
    await tokens.create(token, request.user ?? '');
    return { status: 204, headers: {} };
  };
  const revoke: HttpHandler = async (request) => {
    const given = await readChangeParameters(request, { once: ['name'] });
    return successAnswer(await tokens.revoke(given.get('name')));
  };
  // Without tokens, a node with a key and --http-admin=off could have no clients.
  const always = { ignoresAdminSwitch: true };
  return [
    route('admin', 'GET /api/v1/admin/tokens', 'The tokens, without their secrets', list, always),
    route('admin', 'POST /api/v1/admin/tokens/create', 'Adds a token', create, {
      ...always,
      ...noAnswer,
      parameters: 'name sha256 role tenant',
    }),
    route('admin', 'POST /api/v1/admin/tokens/revoke', 'Revokes a token', revoke, { ...always, parameters: 'name' }),
  ];
}
