// The hook of a pod, and its probes where Kubernetes's own can't show a certificate: `node ask.mjs URL SECONDS [CERTIFICATE KEY]` asks the
// node in this pod until it answers 200, and fails if it has not within that time. A URL that is only a path means HTTPS.
// An upgrade gives this file to pods that still run with the commands of the chart before, so the arguments must keep their meaning.
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';

const [target, seconds, ...files] = process.argv.slice(2);
const url = new URL(target, 'https://localhost:9080');
const { get } = url.protocol === 'http:' ? http : https;
const [cert, key] = files.map((file) => readFileSync(file));
const endMs = performance.now() + Number(seconds) * 1000;
// Like Kubernetes's probes, this trusts the node: the request stays in the pod, and has no password. Otherwise a certificate that
// has expired, or has only public names, would let pods stop without asking.
const request = { cert, key, rejectUnauthorized: false, agent: false };

// If the release is uninstalled, no other pod comes back, and waiting is useless. A pod without a token sees that only in the DNS: its
// name goes with the Service. A DNS that fails gives another code, and proves nothing.
async function isUninstalled() {
  const name = process.env.WHILE_RESOLVES;
  return name !== undefined && (await lookup(name).catch(({ code }) => code)) === 'ENOTFOUND';
}

for (;;) {
  const [response] = await once(get(url, request), 'response');
  response.resume();
  if (response.statusCode === 200 || (await isUninstalled())) break;
  if (performance.now() >= endMs) throw new Error(`${url.pathname} answers ${response.statusCode}`);
  await sleep(1000);
}
