export { hostOfName, type PeerIdentity } from './connection.ts';
export type { PeerCountersByClass } from './counters.ts';
export type { LinkState } from './link.ts';
export { type Obstacle, versionRemedy } from './obstacle.ts';
export { PeerConnections } from './peer-connections.ts';
