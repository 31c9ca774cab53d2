// Records what a Prometheus sends by remote write 1.0 as a capture (test/support/capture.ts), until Ctrl-C.
import { openSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { countSamples, encodeCapture } from '../test/support/capture.ts';

const path = process.argv[2];
if (path === undefined) {
  console.error('usage: node scripts/run.mjs bench/record-capture.ts NEW_FILE');
  process.exit(2);
}
// A wrong path must fail now, and not after an hour of recording.
const file = openSync(path, 'wx');
const bodies: Uint8Array[] = [];
let samplesCount = 0;

const server = createServer(async (request, response) => {
  try {
    if (request.headers['content-type']?.includes('write.v2')) throw new Error('this is remote write 2.0');
    const body = await buffer(request);
    const count = countSamples(body);
    // Prometheus sends metadata in requests of its own, which would count towards the size of the samples.
    if (count > 0) bodies.push(body);
    samplesCount += count;
    response.writeHead(204).end();
  } catch (error) {
    response.writeHead(400).end(`A capture takes only remote write 1.0. ${String(error)}\n`);
  }
});

function save(): void {
  writeFileSync(file, encodeCapture(bodies));
  console.log(`${path} has ${samplesCount} samples.`);
  process.exit(0);
}

process.on('SIGINT', save).on('SIGTERM', save);
server.listen(0, '127.0.0.1', () => {
  const { port } = server.address() as AddressInfo;
  console.log(`Add http://127.0.0.1:${port}/ to remote_write. Ctrl-C saves the capture.`);
});
