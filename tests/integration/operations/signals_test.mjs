import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import https from 'node:https';
import path from 'node:path';
import test from 'node:test';
import tls from 'node:tls';
import { eventually, program, readText, run, source, startNode, temporaryFolder } from './running_node.mjs';

test('the first start writes a token that neither the log nor other users get to see', async context => {
  const node = await startNode(context, 'log: {level: trace}');
  assert.equal(fs.statSync(node.tokenFile).mode & 0o777, 0o600);
  assert.equal((await node.call('/v1/cache/invalidate', { method: 'POST', token: node.token() })).status, 200);
  await eventually(() => node.log().includes('user=admin'));
  assert.ok(node.log().includes(node.tokenFile));
  const opened = run(program, ['open', node.url], { env: { ...node.env, BROWSER: 'echo' } });
  assert.ok(!(node.log() + node.child.output + opened).includes(node.token()));
  assert.equal(fs.statSync(`${node.tokenFile}.html`).mode & 0o777, 0o600);
  assert.equal(node.troupe('open', '--print', 'http://localhost:1@other.test').includes(node.token()), false);
});

test('SIGUSR1 and SIGUSR2 are harmless, and SIGTERM ends the node with code 0', async context => {
  const node = await startNode(context);
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGPIPE']) node.child.kill(signal);
  assert.equal((await node.discover()).status, 200);
  node.child.kill('SIGTERM');
  assert.deepEqual(await node.child.ended, [0, null]);
});

test('SIGHUP says what has changed and what needs a restart, and a bad file changes nothing', async context => {
  const node = await startNode(context);
  fs.writeFileSync(node.configFile, 'http: {body_limit_bytes: 1KiB}\ncache: {shards: 3}');
  const report = await node.reload();
  assert.match(report, /setting_changed setting="http.body_limit_bytes: 64MiB -> 1KiB"/);
  assert.match(report, /restart_needed setting="cache.shards: 1 -> 3"/);
  assert.equal((await node.discover()).status, 413);
  fs.writeFileSync(node.configFile, 'http: {body_limit_bytes: 1MiB}\nlog: {level: loud}');
  assert.match(await node.reload(), /reload_failed .*troupe.yaml:2.*log.level/);
  assert.equal((await node.discover()).status, 413);
});

test('a token counts from the reload after it was made until the reload after it was removed', async context => {
  const node = await startNode(context);
  const token = node.troupe('token', 'operator', 'anna');
  const status = async () => (await node.call('/v1/cache/invalidate', { method: 'POST', token })).status;
  assert.equal(await status(), 401);
  await node.reload();
  assert.equal(await status(), 200);
  fs.writeFileSync(`${node.tokenFile}.hashes`, '');
  await node.reload();
  assert.equal(await status(), 401);
});

test('after logrotate with the shipped rules, the log continues in a new file', async context => {
  const node = await startNode(context);
  const rules = path.join(node.home, 'rules');
  fs.writeFileSync(rules, readText(source('config/logrotate/troupe'))
    .replace('/var/log/troupe', node.home).replace(/if systemctl.*/, `kill -HUP ${node.child.pid}`), { mode: 0o644 });
  await eventually(() => node.log().includes('node_ready'));
  run('/usr/sbin/logrotate', ['--force', '--state', path.join(node.home, 'state'), rules]);
  await eventually(() => node.log().includes('reloaded'));
  assert.match(readText(`${node.logFile}.1`), /node_ready/);
});

test('SIGHUP renews the certificate without ending connections, and keeps it if the key does not fit', async context => {
  const folder = temporaryFolder();
  const certify = (name, keyFile = 'key') => {
    run('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', `/CN=${name}`,
      '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', keyFile, '-out', 'certificate'], { cwd: folder });
    return readText(path.join(folder, 'certificate'));
  };
  const first = certify('first');
  const node = await startNode(context, `http: {certificate_file: ${folder}/certificate, key_file: ${folder}/key}`);
  const status = async options => (await once(https.get(`${node.url}/metrics`, { agent: false, ...options }), 'response'))[0].resume().statusCode;
  assert.equal(await status({ ca: first, maxVersion: 'TLSv1.2' }), 200);
  await assert.rejects(status({ ca: first, minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'ALL@SECLEVEL=0' }), /protocol version/);
  await assert.rejects(fetch(`http://127.0.0.1:${node.port}/metrics`));
  const open = tls.connect({ host: '127.0.0.1', port: node.port, ca: first });
  await once(open, 'secureConnect');

  const second = certify('second');
  assert.match(await node.reload(), /certificate: renewed/);
  assert.equal(await status({ ca: second }), 200);
  open.write('GET /metrics HTTP/1.0\r\n\r\n');
  assert.match((await open.toArray()).join(''), /dropped_connections_total{reason="tls"} 2/);

  certify('third', 'another-key');
  assert.match(await node.reload(), /reload_failed .*must be the key of/);
  assert.equal(await status({ ca: second }), 200);
});
