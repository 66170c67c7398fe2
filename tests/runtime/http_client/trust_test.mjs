// Which CAs the clients trust. Each runs in a mount namespace, in which the system has one CA of the test.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import https from 'node:https';
import path from 'node:path';
import test from 'node:test';
import tls from 'node:tls';
import { eventually, program, run, startNode, temporaryFolder } from '../../integration/operations/running_node.mjs';
import { listen, newCertificate, startCaller } from './peers.mjs';

const [system, own] = ['system', 'own'].map(newCertificate);
run('openssl', ['rehash', system.folder]);

function isolated(executable, variables = '') {
  const script = path.join(temporaryFolder(), 'isolated');
  fs.writeFileSync(script, `#!/bin/sh\n${variables} exec unshare --map-root-user --mount ` +
    `sh -c 'mount --bind "$0" /etc/ssl/certs && exec "$@"' '${system.folder}' '${executable}' "$@"\n`, { mode: 0o700 });
  return script;
}

if (spawnSync(isolated('true')).status !== 0) {
  console.log('skipped: this user may not make a mount namespace');
  process.exit(77);
}

/** Whether the client that `connect` starts completes a handshake with a server that has this certificate. */
async function trusts(context, certificate, connect, scheme = 'https') {
  const server = await listen(context, scheme, scheme === 'https'
    ? https.createServer(certificate, (request, response) => response.end())
    : tls.createServer(certificate, socket => socket.on('error', () => socket.destroy()).end('554 closed\r\n')));
  const handshakes = [];
  server.on('secureConnection', () => handshakes.push(true)).on('tlsClientError', () => handshakes.push(false));
  await connect(server.url);
  await eventually(() => handshakes.length > 0);
  return handshakes[0];
}

for (const [kind, scheme] of [['service', 'https'], ['blocking', 'https'], ['mail', 'smtps']]) {
  test(`${kind}: ca_file replaces the CAs of the system`, async context => {
    const caller = caFile => url => startCaller(context, kind, url, caFile, isolated(process.env.TROUPE_CALLER))('POST / text');
    assert.equal(await trusts(context, system, caller(''), scheme), true);
    assert.equal(await trusts(context, own, caller(own.file), scheme), true);
    assert.equal(await trusts(context, system, caller(own.file), scheme), false);
  });
}

test('the ca_file of a channel replaces the CAs of the system', async context => {
  const node = url => startNode(context, JSON.stringify({ alerts: {
    interval: '200ms', group_wait: '0s', rules: { always: { metric: 'process_resident_memory_bytes', threshold: 0, severity: 'critical' } },
    channels: { team: { type: 'alertmanager', url, ca_file: own.file } } } }), isolated(program));
  assert.equal(await trusts(context, own, node), true);
  assert.equal(await trusts(context, system, node), false);
});

test('the certificate of the exporter of traces replaces the CAs of the system', async context => {
  const executable = isolated(program, `OTEL_BSP_SCHEDULE_DELAY=1 OTEL_EXPORTER_OTLP_CERTIFICATE='${own.file}'`);
  const node = async endpoint =>
    (await startNode(context, JSON.stringify({ tracing: { endpoint, sampler: 'all' } }), executable)).discover();
  assert.equal(await trusts(context, own, node), true);
  assert.equal(await trusts(context, system, node), false);
});
