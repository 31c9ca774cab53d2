// `timbala rules` and `timbala config`.
import { blankEntriesOf, blankRemedy, loadWebConfig } from '../access/index.ts';
import { dirname, resolve } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { beside, count, errorMessage, tableRows, TimbalaError } from '../base/index.ts';
import { type DocumentChange, groupOfName, limitsName } from '../documents/index.ts';
import { parseLimits, voidEntryRefusal } from '../limits/index.ts';
import { compileRegex, defaultTenant, Labels } from '../model/index.ts';
import { findFiles, NodeHashes, operatorFiles, readTextSync, settingChecks } from '../node/index.ts';
import { changeOf, documentsOfFiles, groupsOfFile, parseRuleFile } from '../rules/index.ts';
import { runUnitTests } from '../rules/unit/index.ts';
import {
  type FileSettings,
  loadGenerated,
  loadNodeFile,
  lostLabelProblems,
  usesStartTimestamps,
} from '../server/index.ts';
import { askApi, tenantNode, tenantsAt } from '../client/index.ts';
import { changeDocuments } from './change-documents.ts';
import type { ConfirmPorts } from './confirm.ts';
import { confirmRetention } from './confirm-retention.ts';
import { type ProgressPorts } from './progress.ts';
import type { RuleAction, RuleCommand } from './rule-arguments.ts';
import { hazardNotes, type PlacedGroup } from './rule-notes.ts';
import { backfill } from './rules-backfill.ts';

type Ports = ProgressPorts & ConfirmPorts;

const read = (path: string): string => readTextSync(path, 'FILE_UNREADABLE');
const rulesOf = (path: string, text: string): ReturnType<typeof parseRuleFile> =>
  parseRuleFile(text, path, (given) => given || path.replace(/^\.\//, ''));

const summaryOf = (path: string, groups: ReturnType<typeof groupsOfFile>): string =>
  `${path}: ${count(groups.flatMap(({ rules }) => rules).length, 'rule')} in ${count(groups.length, 'group')}\n`;

async function check({ words }: RuleCommand, { print, tell }: Ports): Promise<void> {
  let wrongCount = 0;
  for (const path of words) {
    try {
      print(summaryOf(path, rulesOf(path, read(path)).groups));
    } catch (error) {
      tell(`${errorMessage(error)}\n`);
      wrongCount++;
    }
  }
  if (wrongCount > 0)
    throw new TimbalaError('RULES_INVALID', `${wrongCount} of ${count(words.length, 'file')} can't be used`);
}

async function checkGenerated({ operator, scraping }: FileSettings, { print, tell }: Ports): Promise<void> {
  if (!operator) return;
  const { GeneratedFolder, generatedParser: parser } = await loadGenerated();
  const reader = new GeneratedFolder(operator, { parser, files: operatorFiles, checkTls: settingChecks.checkTls });
  const generated = await reader.read(operatorFiles);
  const { mistake, jobs, rules, rejected, warnings, hasRemoteWrite } = generated;
  if (mistake) throw new TimbalaError('CONFIG_FILE', mistake);
  print(`${operator.folder}: ${count(jobs.length, 'job')}, ${count(rules?.size ?? 0, 'rule file')}\n`);
  if (hasRemoteWrite) tell('A setting has no effect: remoteWrite of the Prometheus object.\n');
  for (const { what, remedy } of [...lostLabelProblems(generated, new Labels(scraping.externalLabels)), ...warnings])
    tell(`${what} ${remedy}\n`);
  if (rejected.length > 0)
    throw new TimbalaError('CONFIG_FILE', rejected.map(({ problem }) => problem.what).join('\n'));
}

/** Returns false if it is not a file for --web-config-file. */
async function checkWebConfig(path: string, text: string, { print }: Ports): Promise<boolean> {
  const { isWebConfig, parseWebConfig } = await loadWebConfig();
  if (!isWebConfig(text, path)) return false;
  const config = parseWebConfig(text, path, (named) => read(beside(path, named)));
  const { users, tokens, oidc } = config;
  const { compareSync } = await import('bcryptjs');
  const blanks = blankEntriesOf(config, new NodeHashes(), (hash) => compareSync('', hash));
  if (blanks.length > 0) throw new TimbalaError('WEB_CONFIG', `${blanks.join('\n')}. ${blankRemedy}`);
  if (oidc?.connection.tls) settingChecks.checkTls(oidc.connection.tls);
  const counts = [count(users.size, 'user'), count(tokens.length, 'token'), count(oidc?.grants.length ?? 0, 'grant')];
  print(`${path}: a file for --web-config-file, with ${counts.join(', ')}\n`);
  if (oidc?.login) print('timbala.oidc.login needs --web-external-url, and in a cluster --key-file.\n');
  return true;
}

async function checkConfig({ words: [path = ''], options }: RuleCommand, ports: Ports): Promise<void> {
  // Read only once, because it may be a pipe.
  const text = read(path);
  if (await checkWebConfig(path, text, ports)) return;
  const readText = (named: string): string => (named === path ? text : read(named));
  const { parseNodeFile, checkNodeFile } = await loadNodeFile();
  const isScraping = options.isOn('scrape');
  const file = parseNodeFile(
    path,
    { ...operatorFiles, readText, findFiles, checkTls: settingChecks.checkTls },
    isScraping,
  );
  const { mistake, warnings } = await checkNodeFile(file, {
    settingChecks,
    readRuleFiles: async (files) => documentsOfFiles(files),
  });
  if (mistake) throw mistake;
  const { settings, notes } = file;
  const { ruleFiles = [] } = settings.rules;
  const { scraping, forward } = settings;
  const unusable = [...scraping.unusable, ...forward.unusable];
  if (unusable.length > 0) throw new TimbalaError('CONFIG_FILE', unusable.join('\n'));
  const jobs = isScraping ? `${count(scraping.jobs.length, 'job')}, ` : '';
  ports.print(`${path}: ${jobs}${count(ruleFiles.length, 'rule file')}\n`);
  const groups: PlacedGroup[] = [];
  for (const each of ruleFiles) {
    const ofFile = groupsOfFile(each);
    for (const group of ofFile) groups.push({ ...group, path: each.path });
    ports.print(summaryOf(each.path, ofFile));
    if (each.text.trim() === '')
      ports.tell(
        `${each.path} is empty. A node that has loaded rules from it rejects the empty file; to remove them, write groups: [] into it.\n`,
      );
  }
  const limits = parseLimits(settings.limits ?? '', path);
  const refusal = voidEntryRefusal(limits);
  if (refusal) throw new TimbalaError('CONFIG_FILE', `${path}: timbala.limits: ${refusal}`);
  for (const note of notes) ports.print(`${note}\n`);
  for (const warning of [...warnings, ...scraping.idle, ...forward.idle, ...(isScraping ? forward.ignored : [])])
    ports.tell(`A setting has no effect: ${warning}.\n`);
  for (const { name, tenant, pushed, queue_config } of forward.entries) {
    const kinds = pushed ? 'Scraped, recorded and pushed' : 'Scraped and recorded';
    ports.print(`${kinds} samples of the tenant ${tenant} are forwarded to ${name}.\n`);
    if (!queue_config.retry_on_http_429)
      ports.tell(
        `With retry_on_http_429: false, samples are dropped whenever ${name} limits their rate. Remove that line to retry them.\n`,
      );
    if (limits.drop.length > 0 || limits.tenants.get(tenant)?.drop.length)
      ports.tell(
        `The drop selectors of timbala.limits do not stop forwarding to ${name}; use write_relabel_configs for that.\n`,
      );
  }
  for (const note of hazardNotes(groups, settings)) ports.tell(note);
  await checkGenerated(settings, ports);
}

async function test({ words, options }: RuleCommand, { print, clock }: Ports): Promise<void> {
  const chosen = compileRegex(options.all('run').join('|'));
  const usesStarts = usesStartTimestamps(options.all('enable-feature').join());
  let failedCount = 0;
  for (const path of words) {
    const folder = dirname(path);
    const files = {
      readText: read,
      findFiles: (pattern: string) => findFiles(pattern, folder).map((found) => resolve(folder, found)),
    };
    const failures = await runUnitTests(path, files, clock, (name) => chosen.matcher(name).find(), usesStarts).catch(
      (error: unknown) => [errorMessage(error)],
    );
    print(
      `${path}: ${failures.length > 0 ? 'FAILED' : 'SUCCESS'}\n${failures.map((failure) => `${failure}\n`).join('')}`,
    );
    failedCount += Number(failures.length > 0);
  }
  if (failedCount > 0)
    throw new TimbalaError('RULES_TEST_FAILED', `${failedCount} of ${count(words.length, 'file')} failed`);
}

async function sync(command: RuleCommand, ports: Ports): Promise<void> {
  const { words, options } = command;
  const files = [...new Set(words)].map((path) => {
    // Read only once, because it may be a pipe.
    const text = read(path);
    if (text.trim() !== '') return rulesOf(path, text);
    // The usual cause is a command that should have written it, and has failed.
    throw new TimbalaError('RULES_INVALID', `${path} is empty; to remove its rules, write groups: [] into it`);
  });
  const node = await tenantNode(command);
  const [tenant = defaultTenant, second] = await tenantsAt(node);
  if (second !== undefined || tenant === '*')
    throw options.refuse('this user has several tenants, so --tenant is required');
  const documents = files
    .flatMap(({ groups }) => groups.map((group) => changeOf({ ...group, tenant }, false)))
    .map(({ name, text }) => ({ name, text }));
  const twice = documents.find(({ name }, index) => documents.findIndex((other) => other.name === name) < index);
  if (twice)
    throw new TimbalaError(
      'RULES_INVALID',
      `two files have the group ${JSON.stringify(groupOfName(twice.name)?.group)} in one namespace`,
    );
  const replaces = options.has('prune') ? 'all' : files.flatMap(({ namespaces }) => namespaces);
  await changeDocuments(node, { documents, replaces, isTrial: options.has('dry-run') }, ports.print);
}

const documentOf = async (command: RuleCommand): Promise<DocumentChange> =>
  askApi(await tenantNode(command), `documents?${new URLSearchParams({ name: command.words[0] || '-' })}`);

const actions: Readonly<Record<RuleAction, (command: RuleCommand, ports: Ports) => Promise<unknown>>> = {
  'rules check': check,
  'rules test': test,
  'rules sync': sync,
  'rules backfill': backfill,
  'config check': checkConfig,
  async 'config list'(command, { print }) {
    const all = await askApi<{ name: string; version: number; isFromFile: boolean; place?: string }[]>(
      await tenantNode(command),
      'documents',
    );
    const rows = tableRows(
      all.map(({ name, version, isFromFile, place }) => [
        name,
        `version ${version}${isFromFile ? ', from --config-file' : ''}${place ? ` (${place})` : ''}`,
      ]),
    );
    print(`${rows.join('\n') || 'There are no stored settings.'}\n`);
  },
  'config get': async (command, { print }) => print((await documentOf(command)).text),
  async 'config set'(command, ports) {
    const [name, path = ''] = command.words;
    const text = path === '-' ? await textOf(process.stdin) : read(path);
    // The usual cause is a command before the pipe that has failed.
    if (text.trim() === '')
      throw new TimbalaError('DOCUMENT_INVALID', `${path} is empty; to remove a setting, use timbala config remove`);
    const node = await tenantNode(command);
    if (name === limitsName) await confirmRetention(node, text, command.options.has('yes'), ports);
    await changeDocuments(node, { documents: [{ name, text }] }, ports.print);
  },
  async 'config remove'(command, { print }) {
    const { name } = await documentOf(command);
    await changeDocuments(await tenantNode(command), { documents: [{ name, text: '' }] }, print);
  },
};

export async function runRuleCommand(command: RuleCommand, ports: Ports): Promise<void> {
  await actions[command.action](command, ports);
}
