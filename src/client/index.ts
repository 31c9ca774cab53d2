export { askApi, flagsOf, replicaLabelsIn, replicaLabelsOf } from './ask-api.ts';
export {
  answerFailure,
  type AskedNode,
  connectionFailure,
  errorIn,
  failureText,
  jsonErrorIn,
  jsonIn,
  logInOf,
  nodeAt,
  notReached,
  askNode,
  requestNode,
  tryNode,
} from './asked-node.ts';
export { credentialsOf } from './credentials.ts';
export { exportNodeAt } from './export-node.ts';
export { presenceAt } from './presence.ts';
export { connectRunning } from './running-store.ts';
export { tenantNode, tenantsAt } from './tenant-node.ts';
export { type Environment, httpAddressVariable, keyFileNames, tlsVariables, tokenVariables } from './variables.ts';
export { demandNode, isEmptyAtNode, listSeries, queryNode, readFromNode, writeToNode } from './write-to-node.ts';
