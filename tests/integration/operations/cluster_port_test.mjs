// What arrives at the cluster port that should not. Each case must be logged and counted, and must harm no link.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import test from 'node:test';
import tls from 'node:tls';
import { eventually, program, readText, run, startMember, temporaryFolder } from './running_node.mjs';

const [ours, theirs] = [temporaryFolder(), temporaryFolder()];
const issue = (folder, ...names) => run(program, ['cluster', 'certs', '--to', folder, ...names]);
issue(ours, 'alpha', 'beta', 'gamma');
issue(theirs, 'gamma');
const files = (name, folder = ours) => ({ certificate_file: `${folder}/${name}.pem`, key_file: `${folder}/${name}.key`, ca_file: `${folder}/ca.pem` });
const pair = (name, folder = ours) => ({ cert: readText(`${folder}/${name}.pem`), key: readText(`${folder}/${name}.key`) });

const varint = number => number < 128 ? [number] : [number % 128 + 128, ...varint(Math.floor(number / 128))];
/** Encodes numbers, texts and nested messages by the numbers of their fields. */
const protobuf = fields => Object.entries(fields).flatMap(([field, value]) => {
  if (typeof value === 'number') return [field * 8, ...varint(value)];
  const bytes = typeof value === 'string' ? Buffer.from(value) : protobuf(value);
  return [field * 8 + 2, ...varint(bytes.length), ...bytes];
});
function hello({ name = 'gamma', version = 1, clock = Date.now() }) {
  const fields = { 1: version, 2: version, 3: 'troupe', 4: { 1: name, 3: 1, 8: 100 }, 6: 1 << 20 };
  const frame = protobuf({ 1: clock === null ? fields : { ...fields, 8: { 2: clock, 3: clock } } });
  return Buffer.from([0, 0, 0, frame.length, 1, ...frame]);
}

/** Connects with TLS if there are credentials. Resolves when the node has closed the connection. */
function send(node, bytes, credentials) {
  const [host, port] = node.address.split(':');
  const socket = credentials ? tls.connect({ host, port, rejectUnauthorized: false, ...credentials }) : net.connect({ host, port });
  socket.on('error', () => {}).resume().write(bytes);
  return new Promise(resolve => socket.on('close', resolve));
}

const rejections = kind => `troupe_cluster_rejections_total{kind="${kind}"}`;
const events = kind => `troupe_cluster_events_total{kind="${kind}"}`;

test('a cluster with TLS survives', async context => {
  const alpha = await startMember(context, 'alpha', files('alpha'));
  const beta = await startMember(context, 'beta', { ...files('beta'), join: alpha.address });
  await alpha.sees('up up');
  const survives = (title, series, pattern, attack) => context.test(title, async inner => {
    const [before, known] = [await alpha.metric(series), alpha.log().length];
    await attack(inner);
    inner.diagnostic(await eventually(() => alpha.log().slice(known).split('\n').find(line => pattern.test(line))));
    await eventually(async () => await alpha.metric(series) > before);
    assert.doesNotMatch(beta.log(), /link_lost member=alpha/);
  });
  const expired = run('openssl', ['x509', '-req', '-CA', `${ours}/ca.pem`, '-CAkey', `${ours}/ca.key`, '-days', '-1'],
    { input: run('openssl', ['req', '-new', '-key', `${ours}/gamma.key`, '-subj', '/CN=gamma']) });
  const gamma = pair('gamma');

  await survives('a foreign certificate', rejections('tls'), /issuer/, () => send(alpha, hello({}), pair('gamma', theirs)));
  await survives('an expired certificate', rejections('tls'), /expired/, () => send(alpha, hello({}), { ...gamma, cert: expired }));
  await survives('no certificate', rejections('tls'), /did not return a certificate/, () => send(alpha, hello({}), {}));
  await survives('a plain client', rejections('tls'), /TLS has failed/, () => send(alpha, 'GET / HTTP/1.1\r\n\r\n'));
  await survives('the right CA with a wrong name', rejections('wrong_name'), /delta was issued for another name/, () => send(alpha, hello({ name: 'delta' }), gamma));
  await survives('another version', rejections('version'), /its peer 7 to 7/, () => send(alpha, hello({ version: 7 }), gamma));
  await survives('a release before 0.7.0', rejections('version'), /upgrade all nodes to 0.7.0 first/,
    () => send(alpha, hello({ clock: null }), gamma));
  await survives('garbage', rejections('malformed'), /does not speak/, () => send(alpha, 'garbage'.repeat(10_000), gamma));
  await survives('a length of 4 GiB', rejections('too_large'), /4294967295 bytes/, () => send(alpha, Buffer.from('ffffffff01', 'hex'), gamma));
  await survives('a node with a wrong CA', rejections('tls'), /unknown ca/,
    async inner => (await startMember(inner, 'gamma', { ...files('gamma', theirs), join: alpha.address })).logs(/certificate is rejected/));
  await survives('a second node with one name', rejections('duplicate_name'), /both named beta/,
    async inner => (await startMember(inner, 'beta', { ...files('beta'), join: alpha.address })).logs(/both named beta/));
  await survives('a node without TLS', rejections('tls'), /wrong version number/,
    async inner => (await startMember(inner, 'gamma', { join: alpha.address })).logs(/use TLS, or neither/));
  await survives('a client that sends nothing', rejections('handshake_timeout'), /no handshake in time/, () => send(alpha, ''));
  await survives('1,000 half-open connections', rejections('limit'), /too many connections/, async () => {
    await Promise.all(Array.from({ length: 1000 }, () => send(alpha, '')));
    await eventually(() => fs.readdirSync(`/proc/${alpha.child.pid}/fd`).length < 40);
  });
  await alpha.sees('up up');
  await survives('a clock that is 300 s ahead', events('clock_skew'), /clock_skew member=gamma ahead_seconds=(29.|300)/,
    () => send(alpha, hello({ clock: Date.now() + 300_000 }), gamma));
});

test('a certificate is renewed without a break, and a bad one is not taken', async context => {
  const folder = temporaryFolder();
  issue(folder, 'alpha', 'beta');
  assert.equal(fs.statSync(`${folder}/ca.key`).mode & 0o77, 0);
  const alpha = await startMember(context, 'alpha', files('alpha', folder));
  await startMember(context, 'beta', { ...files('beta', folder), join: alpha.address });
  await alpha.sees('up up');
  async function shownSerial() {
    const socket = tls.connect({ host: '127.0.0.1', port: alpha.address.split(':')[1], servername: 'alpha', ca: readText(`${folder}/ca.pem`), ...pair('beta', folder) });
    await once(socket, 'secureConnect');
    const { serialNumber } = socket.getPeerCertificate();
    socket.destroy();
    return serialNumber;
  }
  issue(folder, 'alpha');
  const renewed = new X509Certificate(pair('alpha', folder).cert).serialNumber;
  await alpha.logs(/certificate_loaded.*certificate_loaded/s);
  assert.equal(await shownSerial(), renewed);
  fs.writeFileSync(`${folder}/alpha.pem`, 'damaged');
  assert.match(await alpha.reload(), /certificate_not_renewed/);
  assert.equal(await shownSerial(), renewed);
  assert.equal(await alpha.metric(events('link_lost')), 0);
});

test('a node does not start beyond loopback without TLS, or with the certificate of another', async context => {
  await assert.rejects(startMember(context, 'alpha', { listen: '0.0.0.0:0' }), /beyond loopback/);
  await assert.rejects(startMember(context, 'alpha', files('beta')), /not issued for alpha/);
});

test('a node whose seed is not reachable works alone, and joins when a node that is its own seed starts there', async context => {
  const earlier = await startMember(context, 'alpha');
  earlier.child.kill('SIGKILL');
  await earlier.child.ended;
  const beta = await startMember(context, 'beta', { join: earlier.address });
  await beta.logs(/connect_failed/);
  await eventually(async () => await beta.metric(events('connect_failed')) > 0);
  assert.match((await beta.view()).problem, /has not joined/);
  assert.equal((await beta.discover()).status, 200);
  const alpha = await startMember(context, 'alpha', { listen: earlier.address, join: earlier.address });
  await alpha.sees('up up');
  await alpha.logs(/address_is_this_node/);
  await eventually(async () => await alpha.metric(events('own_seed')) > 0);
});
