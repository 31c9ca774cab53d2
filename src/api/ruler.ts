// Mimir's API for rules, which mimirtool, Grafana and Alloy use. It shows and changes the documents of groups.
import {
  documentBytesMax,
  escapeUnreadable,
  groupAsSent,
  groupDocumentName,
  groupOfName,
  withLabelsInRules,
} from '../documents/index.ts';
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

/** Grafana adds `subtype` to each request. */
const shownFor = ({ queryText }: HttpRequest): ((text: string) => string) =>
  new URLSearchParams(queryText).has('subtype') ? (text) => withLabelsInRules(groupAsSent(text)) : groupAsSent;

/**
 * Grafana also repeats a name of the path as a parameter, if it has a slash. A parameter that says anything else is refused: a client that
 * deletes a namespace with `group=…` does not mean all its groups.
 */
function readChange(request: HttpRequest): Promise<string> {
  for (const [name, value] of new URLSearchParams(request.queryText)) {
    const isName = name === 'namespace' || name === 'group';
    if (isName && value !== request.parameters[name])
      throw notUnderstood(
        `the parameter ${name} differs from the path; write …/rules/NAMESPACE/GROUP, with %2F for a slash in a name`,
      );
    if (!isName && name !== 'subtype') throw notUnderstood(`unknown parameter ${JSON.stringify(name)} in the URL`);
  }
  return readChangeText(request, documentBytesMax);
}

export function rulerHandlers(
  control: DocumentControl,
): Readonly<Record<'list' | 'get' | 'set' | 'removeGroup' | 'removeNamespace', HttpHandler>> {
  return {
    list(request) {
      const {
        tenant = defaultTenant,
        parameters: { namespace: wanted },
      } = request;
      const shown = shownFor(request);
      const groups = control.present().flatMap(({ name, text }) => {
        const { tenant: owner, namespace = '' } = groupOfName(name) ?? {};
        return owner === tenant && (wanted ?? namespace) === namespace ? { namespace, text: shown(text) } : [];
      });
      if (groups.length === 0 && wanted !== undefined) throw missing('namespace');
      // The text of a group is always a plain block, so indenting it makes it an item of a list.
      const itemOf = ({ text }: { readonly text: string }): string => `  - ${text.replaceAll(/\n(?=.)/g, '\n    ')}`;
      const namespaces = [...Map.groupBy(groups, ({ namespace }) => namespace)];
      return yamlAnswer(
        namespaces
          .map(([namespace, all]) => `${escapeUnreadable(JSON.stringify(namespace))}:\n${all.map(itemOf).join('')}`)
          .join('') || '{}\n',
      );
    },
    get(request) {
      const document = control.present().find(({ name }) => name === nameOf(request));
      if (!document) throw missing('group');
      return yamlAnswer(shownFor(request)(document.text));
    },
    async set(request) {
      const text = await readChange(request);
      if (text.trim() === '') throw notUnderstood('the body is empty; expected a rule group in YAML');
      // Without the name of a group, the text gives it.
      await control.change({ documents: [{ name: nameOf(request), text }] });
      return accepted;
    },
    async removeGroup(request) {
      await readChange(request);
      const { removed } = await control.change({ documents: [{ name: nameOf(request), text: '' }] });
      if (removed.length === 0) throw missing('group');
      return accepted;
    },
    async removeNamespace(request) {
      await readChange(request);
      const { removed } = await control.change({ documents: [], replaces: [request.parameters['namespace'] ?? ''] });
      if (removed.length === 0) throw missing('namespace');
      return accepted;
    },
  };
}
