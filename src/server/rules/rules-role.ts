// The rules worker: reads and checks rules, runs their groups, expands templates, and talks to Alertmanagers. Query workers evaluate the
// expressions.
import { type Channel } from '../../ports/index.ts';
import type { RuleReport } from '../../api/index.ts';
import { RpcPeer, TimbalaError } from '../../base/index.ts';
import { type DocumentChange, globalName, groupDocumentName, groupOfName } from '../../documents/index.ts';
import { portableText } from '../../documents/yaml/index.ts';
import {
  changeOf,
  documentsOfFiles,
  type DocumentText,
  groupReport,
  Notifier,
  parseGroup,
  RuleManager,
  type RuleStorage,
} from '../../rules/index.ts';
import { parseGlobal } from '../../rules/settings/index.ts';
import type { RoleContext, ThreadPorts } from '../role.ts';
import { BodyEncoder } from '../write/typed-append.ts';
import { answerBackfill } from './backfill-calls.ts';
import { ruleFamilies } from './metrics.ts';
import type { RulesHandlers, RulesListener } from './protocol.ts';
import { WorkerStorage } from './worker-storage.ts';

export async function startRulesRole({ ports, channel }: RoleContext): Promise<void> {
  void new RulesRole(channel, ports);
}

class RulesRole {
  readonly #notifier: Notifier;
  readonly #storageOf: (tenant: string) => RuleStorage;
  readonly #manager: RuleManager;
  readonly #handlers: RulesHandlers = {
    follow: ({ documents, alerting, externalUrl }) => {
      this.#notifier.configure(alerting ?? { relabeling: [], alertmanagers: [] });
      this.#manager.follow(documents, externalUrl);
    },
    readFiles: documentsOfFiles,
    check: (documents) => documents.map(checked),
    report: ({ isForPeer }) => JSON.stringify(this.#report(isForPeer)),
    metrics: () => ruleFamilies([...this.#manager.runners.values()], this.#notifier.queues),
    troubles: () => [
      ...this.#manager.mistakes.map((mistake) => `A document can't be read: ${mistake}.`),
      ...this.#notifier.queues.flatMap(({ url, failure }) =>
        failure === '' ? [] : `Alerts do not reach ${url}: ${failure}.`,
      ),
    ],
    backfill: (order) => {
      const groups = [...this.#manager.runners].sort(byName).map(([, { group }]) => group);
      const own = groups.filter(({ tenant }) => tenant === order.tenant);
      return answerBackfill(order, own, this.#storageOf(order.tenant));
    },
    stop: () => {
      this.#manager.stop();
      this.#notifier.stop();
    },
  };

  constructor(channel: Channel, ports: ThreadPorts) {
    const { clock, log } = ports;
    const notifier = new Notifier(ports);
    const main = new RpcPeer<RulesListener>(channel, this.#handlers);
    this.#notifier = notifier;
    const encoder = new BodyEncoder();
    this.#storageOf = (tenant) => new WorkerStorage(main, encoder, tenant);
    this.#manager = new RuleManager((tenant) => ({
      storage: this.#storageOf(tenant),
      clock,
      log,
      duty: (partition) => main.call('duty', partition),
      notify: (notices, patienceMs) => notifier.notify(notices, patienceMs),
    }));
  }

  #report(isForPeer: boolean): RuleReport {
    const runners = [...this.#manager.runners].filter(([, { last }]) => last !== undefined || !isForPeer).sort(byName);
    const { queues, droppedUrls: dropped } = this.#notifier;
    return { groups: runners.map(([, runner]) => groupReport(runner)), active: queues.map(({ url }) => url), dropped };
  }
}

const byName = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1);

function checked({ name, text }: DocumentText): DocumentChange {
  const plain = { name, text: text.trim() === '' ? '' : text, isFromFile: false, recordedNames: [] };
  // If the name ends after the namespace, the text says which group it is.
  const isOpen = name.endsWith('/') && plain.text !== '';
  const place = groupOfName(isOpen ? `${name}any` : name);
  if (name !== globalName && !place) {
    const expected = 'expected global, limits, or rules/TENANT/NAMESPACE/GROUP with each piece percent-encoded';
    throw new TimbalaError('DOCUMENT_INVALID', `no document can have the name ${JSON.stringify(name)}; ${expected}`);
  }
  if (plain.text === '') return plain;
  if (!place) {
    parseGlobal(text, name);
    return { ...plain, text: portableText(text) };
  }
  const group = parseGroup(text, name, place.namespace, place.tenant);
  if (isOpen || group.group === place.group) return changeOf(group, false);
  throw new TimbalaError(
    'DOCUMENT_INVALID',
    `the group ${JSON.stringify(group.group)} belongs into ${groupDocumentName(group)}, not ${name}`,
  );
}
