// For `node --import`: changes to the pinned Node before a script's imports are resolved, because they may need what another Node
// lacks. Not every npm puts the pinned Node on the PATH of scripts.
import { delimiter, dirname } from 'node:path';
import { ensureRuntime, pinnedNode } from './runtime.mjs';

const node = pinnedNode();
if (node) process.env.PATH = `${dirname(node)}${delimiter}${process.env.PATH}`;
await ensureRuntime();
