// Mimir's API for rules, which mimirtool, Grafana and Alloy use. It shows and changes the documents of groups.
import { documentBytesMax, groupDocumentName, groupOfName } from '../documents/index.ts';
import { defaultTenant } from '../model/index.ts';
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import { type DocumentControl, notUnderstood, readChangeText } from './documents.ts';
import { ApiError, jsonHeaders } from './errors.ts';

const yamlAnswer = (body: string): HttpAnswer => ({
  status: 200,
  headers: { 'content-type': 'application/yaml' },
  body,
});
const accepted: HttpAnswer = {
  status: 202,
  headers: jsonHeaders,
  body: '{"status":"success","data":null,"errorType":"","error":""}',
};
/** Grafana looks for these texts. */
const missing = (what: 'group' | 'namespace'): ApiError =>
  new ApiError('not_found', what === 'group' ? 'group does not exist' : 'no rule groups found');

const nameOf = ({ tenant, parameters: { namespace = '', group = '' } }: HttpRequest): string =>
  groupDocumentName({ tenant, namespace, group });

export function rulerHandlers(
  control: DocumentControl,
): Readonly<Record<'list' | 'get' | 'set' | 'removeGroup' | 'removeNamespace', HttpHandler>> {
  return {
    list({ tenant = defaultTenant, parameters: { namespace: wanted } }) {
      const groups = control.present().flatMap(({ name, text }) => {
        const { tenant: owner, namespace = '' } = groupOfName(name) ?? {};
        return owner === tenant && (wanted ?? namespace) === namespace ? { namespace, text } : [];
      });
      if (groups.length === 0 && wanted !== undefined) throw missing('namespace');
      // The text of a group is always a plain block, so indenting it makes it an item of a list.
      const itemOf = ({ text }: { readonly text: string }): string => `  - ${text.replaceAll(/\n(?=.)/g, '\n    ')}`;
      const namespaces = [...Map.groupBy(groups, ({ namespace }) => namespace)];
      return yamlAnswer(
        namespaces.map(([namespace, all]) => `${JSON.stringify(namespace)}:\n${all.map(itemOf).join('')}`).join('') ||
          '{}\n',
      );
    },
    get(request) {
      const document = control.present().find(({ name }) => name === nameOf(request));
      if (!document) throw missing('group');
      return yamlAnswer(document.text);
    },
    async set(request) {
      const text = await readChangeText(request, documentBytesMax);
      if (text.trim() === '') throw notUnderstood('the body is empty; expected a group of rules in YAML');
      // Without the name of a group, the text gives it.
      await control.change({ documents: [{ name: nameOf(request), text }] });
      return accepted;
    },
    async removeGroup(request) {
      await readChangeText(request, documentBytesMax);
      const { removed } = await control.change({ documents: [{ name: nameOf(request), text: '' }] });
      if (removed.length === 0) throw missing('group');
      return accepted;
    },
    async removeNamespace(request) {
      await readChangeText(request, documentBytesMax);
      const { removed } = await control.change({ documents: [], replaces: [request.parameters['namespace'] ?? ''] });
      if (removed.length === 0) throw missing('namespace');
      return accepted;
    },
  };
}
