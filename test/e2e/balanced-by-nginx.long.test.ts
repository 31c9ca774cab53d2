// Three members behind a real nginx. Neither refused senders nor a flood that overloads one member may fail a query.
import assert from 'node:assert/strict';
import { chmodSync, readFileSync } from 'node:fs';
import { after, before, describe, test, type TestContext } from 'node:test';
import { BodyRoom } from '../../src/server/common/body-room.ts';
import { writeQueueBytesMax } from '../../src/server/common/bounds.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { newKeyFile, oneSample, postWrite, writeHeaders } from '../fixtures/server/node.ts';
import { bearer, newToken } from '../fixtures/server/tokens.ts';
import { bytesField } from '../fixtures/wasm/wire-requests.ts';
import { documentedUpstream, startBalancer, withoutNginx } from '../support/nginx.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';

const members = ['10.0.0.1', '10.0.0.2', '10.0.0.3'].map((host) => `server ${host}:9080;`).join(' ');
const byDefault = `upstream timbala { ${members} } server { listen 80; location / { proxy_pass http://timbala; } }`;

describe('behind nginx', { skip: withoutNginx }, () => {
  const directory = temporaryDirectory('balancer');
  const key = newKeyFile();
  // An unknown field makes it nearly the 1 MiB that nginx takes by default, and costs the members nothing.
  const padding = bytesField(15, Buffer.alloc(1_000_000));
  const large = wrapSnappy(
    Buffer.concat([encodeWriteRequest([oneSample({ __name__: 'up' }, Date.now(), 1)]), padding]),
  );
  let cluster: TestCluster;
  let token: Record<string, string>;

  before(async () => {
    chmodSync(directory, 0o755);
    cluster = new TestCluster(await freePorts(3), [], { 'key-file': key });
    await cluster.start();
    await cluster.ready();
    token = bearer(await newToken(cluster.at(0).url, key, 'client', '--role=read,write'));
  });
  after(() => cluster.close().finally(() => removeDirectory(directory)));

  /** Takes all of the first member's memory for writes, as waiting ones do, until the test ends. */
  async function overload(t: TestContext): Promise<void> {
    const entered = t.mock.method(BodyRoom.prototype, 'enter');
    await postWrite(cluster.at(0).url, large, { ...writeHeaders, ...token });
    const room = entered.mock.calls[0]?.this as BodyRoom;
    t.after(room.enterOwn(writeQueueBytesMax).release);
  }

  for (const [name, lines] of Object.entries({ 'its defaults': byDefault, "the manual's lines": documentedUpstream })) {
    test(`with ${name}, large writes that are refused fail no query`, async (t) => {
      const nginx = await startBalancer(
        directory,
        lines,
        cluster.nodes.map(({ node }) => node.address.port),
      );
      t.after(() => nginx.kill());
      const statuses = new Set<string>();
      const note = async (what: string, sent: Promise<Response>): Promise<void> => {
        const response = await sent;
        statuses.add(`${what} ${response.status}`);
        await response.text();
      };
      const ask = (): Promise<void> => note('query', fetch(`${nginx.url}/api/v1/query?query=1`, { headers: token }));
      for (let round = 0; round < 6; round++) {
        await note('revoked', postWrite(nginx.url, large, { ...writeHeaders, ...bearer('timbala_revoked') }));
        await note('astray', fetch(`${nginx.url}/receive`, { method: 'POST', body: large }));
        await ask();
      }
      assert.deepEqual([...statuses].sort(), ['astray 404', 'query 200', 'revoked 511']);

      statuses.clear();
      await overload(t);
      for (let round = 0; round < 5; round++) {
        const send = (): Promise<void> => note('write', postWrite(nginx.url, large, { ...writeHeaders, ...token }));
        await Promise.all([...Array.from({ length: 7 }, send), ask()]);
      }
      // A broken connection would give 502. Only the manual's lines try another member after 503.
      assert.deepEqual([...statuses].sort(), ['query 200', 'write 204', ...(lines === byDefault ? ['write 503'] : [])]);
      assert.doesNotMatch(readFileSync(nginx.logFile, 'utf8'), /\[error\]/);
    });
  }
});
