// Probes and the hook of a pod with HTTPS: `node ask.mjs PATH SECONDS [CERTIFICATE KEY]` asks the node in this pod until it answers 200,
// and fails if it has not within that time. Kubernetes's probes and `timbala` commands can't show a certificate.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';

const [path, seconds, ...files] = process.argv.slice(2);
const [cert, key] = files.map((file) => readFileSync(file));
const endMs = performance.now() + Number(seconds) * 1000;
// Like Kubernetes's probes, this trusts the node: the request stays in the pod, and has no password. Otherwise a certificate that
// has expired, or has only public names, would let pods stop without asking.
const request = { host: 'localhost', port: 9080, path, cert, key, rejectUnauthorized: false, agent: false };

for (;;) {
  const [response] = await once(get(request), 'response');
  response.resume();
  if (response.statusCode === 200) break;
  if (performance.now() >= endMs) throw new Error(`${path} answers ${response.statusCode}`);
  await sleep(1000);
}
