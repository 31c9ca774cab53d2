// The HTTP interface of a node: the routes of all its subjects.
import { type BackupRouteDependencies, backupRoutes } from './backups/routes.ts';
import { type BucketRouteDependencies, bucketRoutes } from './bucket/routes.ts';
import { type ClusterRouteDependencies, clusterRoutes } from './cluster/routes.ts';
import { type ReloadRouteDependencies, reloadRoutes } from './config-files/routes.ts';
import { type DocumentRouteDependencies, documentRoutes } from './documents/routes.ts';
import { openApiHandler } from './http/openapi.ts';
import { type PageRouteDependencies, pageRoutes } from './http/routes.ts';
import { type LimitRouteDependencies, limitRoutes } from './limits/routes.ts';
import { type ProfileRouteDependencies, profileRoutes } from './profiles/routes.ts';
import { type QueryRouteDependencies, queryRoutes } from './query/routes.ts';
import { type NodeRoute, route } from './route.ts';
import { type RuleRouteDependencies, ruleRoutes } from './rules/routes.ts';
import { type ScrapeRouteDependencies, scrapeRoutes } from './scrape/routes.ts';
import { type StatusRouteDependencies, statusRoutes } from './status/routes.ts';
import { type StorageRouteDependencies, storageRoutes } from './storage/routes.ts';
import { type WriteRouteDependencies, writeRoutes } from './write/routes.ts';

export type RouteDependencies = BackupRouteDependencies &
  BucketRouteDependencies &
  ClusterRouteDependencies &
  DocumentRouteDependencies &
  LimitRouteDependencies &
  PageRouteDependencies &
  ProfileRouteDependencies &
  QueryRouteDependencies &
  ReloadRouteDependencies &
  RuleRouteDependencies &
  ScrapeRouteDependencies &
  StatusRouteDependencies &
  StorageRouteDependencies &
  WriteRouteDependencies & { readonly externalUrl: URL | undefined };

const subjects = [
  writeRoutes,
  queryRoutes,
  documentRoutes,
  ruleRoutes,
  scrapeRoutes,
  reloadRoutes,
  statusRoutes,
  limitRoutes,
  storageRoutes,
  backupRoutes,
  bucketRoutes,
  clusterRoutes,
  profileRoutes,
  pageRoutes,
];

export function nodeRoutes(dependencies: RouteDependencies): NodeRoute[] {
  const routes = subjects.flatMap((routesOf) => routesOf(dependencies));
  const { version, externalUrl, logIn } = dependencies;
  const document = openApiHandler(routes, { version, externalUrl, isLogInOn: () => logIn.isOn() });
  routes.push(
    route('read', 'GET /api/v1/openapi.yaml', 'This document', document, {
      answerType: 'application/yaml',
      tenancy: 'none',
    }),
  );
  return routes;
}
