// What an operator does with a cluster of `troupe node`.
import assert from 'node:assert/strict';
import test from 'node:test';
import { eventually, program, readText, run, startMember, startProcess } from './running_node.mjs';

async function startPair(context) {
  const alpha = await startMember(context, 'alpha');
  const beta = await startMember(context, 'beta', { join: alpha.address });
  for (const node of [alpha, beta]) {
    await eventually(async () => (await node.view()).members.filter(({ state, services }) => state === 'up' && services.length === 4).length === 2);
  }
  return [alpha, beta];
}

/** Sends twelve different inputs, and returns who has answered each and whether from its cache. */
async function discoverAll(node) {
  const answers = [];
  for (let number = 10; number < 22; ++number) {
    const { status, headers, text } = await node.call('/v1/discover?deadline_ms=30000',
      { method: 'POST', body: JSON.stringify({ messages: [{ hex: `01${number}` }] }), headers: { 'Content-Type': 'application/json' } });
    assert.equal(status, 200, text);
    answers.push([headers.get('Troupe-Node'), /"from_?cache":true/i.test(text) && 'cached', headers.get('Troupe-Cluster')].filter(Boolean).join(' '));
  }
  return answers;
}
const kinds = answers => [...new Set(answers)].sort();

test('with --join alone, a node takes free ports and its address as its name', async context => {
  const alpha = await startMember(context, 'alpha', { secret_file: '' });
  const child = startProcess(context, program, ['node', '--join', alpha.address], { env: alpha.env });
  const [, name, port] = await eventually(() => child.output.match(/troupe node (127\S+) listens on \S+:(\d+)\n/));
  assert.notEqual(port, '8080');
  await alpha.sees('up up');
  assert.match(alpha.order('status'), new RegExp(`${name} +up +${name}`));
  assert.equal(await alpha.metric(`troupe_cluster_member_up{member="${name}"}`), 1);
  assert.throws(() => alpha.order('keys', 'carts'), /no member has such a keyed service/);
  child.kill('SIGTERM');
  await alpha.sees('left up');
  assert.equal(await alpha.metric(`troupe_cluster_member_up{member="${name}"}`), NaN);
});

test('a node with another state folder stays out, and no log has a secret', async context => {
  const alpha = await startMember(context, 'alpha', { secret_file: '' });
  const stranger = await startMember(context, 'stranger', { secret_file: '', join: alpha.address });
  for (const node of [alpha, stranger]) await node.logs(/connection_rejected.*different secrets/);
  await alpha.sees('up');
  await stranger.sees('joining');
  for (const { home } of [alpha, stranger]) {
    const secret = readText(`${home}/.local/state/troupe/cluster-secret`).trim();
    assert.ok(!(alpha.log() + stranger.log()).includes(secret));
  }
});

test('equal input goes to one node whichever is asked, and an invalidation reaches all caches', async context => {
  const [alpha, beta] = await startPair(context);
  const first = await discoverAll(alpha);
  assert.deepEqual(kinds(first), ['alpha', 'beta']);
  assert.deepEqual(await discoverAll(beta), first.map(name => `${name} cached`));
  assert.equal((await alpha.call('/v1/cache/invalidate', { method: 'POST', token: alpha.token() })).status, 200);
  assert.deepEqual(await discoverAll(beta), first);
});

test('a node without a majority answers everything itself and says so, until the lost member is removed', async context => {
  const [alpha, beta] = await startPair(context);
  assert.throws(() => beta.order('remove', 'alpha'), /still responds/);
  alpha.child.kill('SIGKILL');
  await eventually(async () => (await beta.view()).partitioned);
  assert.deepEqual(kinds(await discoverAll(beta)), ['beta partitioned']);
  assert.match((await beta.call('/health')).text, /is partitioned/);
  assert.throws(() => beta.order('status'), { status: 1 });
  assert.match((await beta.call('/v1/cache/invalidate', { method: 'POST', token: beta.token() })).text, /but those of alpha/);
  beta.order('remove', 'alpha');
  await eventually(async () => !(await beta.view()).partitioned);
  await eventually(() => /Records: 2/.test(beta.troupe('audit', 'verify'))); // The order has waited in the outbox.
});

test('drain, resume and leave move the work, and the audit log shows them and any edit', async context => {
  const [alpha, beta] = await startPair(context);
  assert.throws(() => beta.troupe('audit', 'verify'), /has no audit log/);
  assert.match(beta.order('drain'), /beta is drained/);
  assert.equal((await beta.call('/health/ready')).status, 503);
  assert.deepEqual(kinds(await discoverAll(alpha)), ['alpha']);
  beta.order('resume');
  assert.equal((await beta.call('/health/ready')).status, 200);
  beta.order('leave');
  assert.deepEqual(await beta.child.ended, [0, null]);
  await alpha.sees('up left');
  assert.deepEqual(beta.troupe('audit', 'show').split('\n').map(line => JSON.parse(line)).map(({ user, action }) => `${user}: ${action}`),
    ['admin: cluster drain', 'admin: cluster resume', 'admin: cluster leave']);
  run('python3', ['-c', 'import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])',
    `${beta.home}/.local/state/troupe/store.sqlite`, "UPDATE troupe_audit SET user_name = 'nobody' WHERE sequence = 2"]);
  assert.throws(() => beta.troupe('audit', 'verify'), { status: 1, stdout: /record 2 was changed/ });
  assert.throws(() => beta.troupe('store', 'migrate', '--to', '1'), /--delete-data/);
});

test('orders need their role, are limited in rate, and are not executed without a record', async context => {
  const node = await startMember(context, 'alpha');
  const [viewer, operator] = ['viewer', 'operator'].map(role => node.troupe('token', role, role));
  await node.reload();
  const status = async (order, token) => (await node.call(`/v1/cluster/${order}`, { method: 'POST', token })).status;
  for (const order of ['drain', 'resume', 'leave']) assert.deepEqual([await status(order), await status(order, viewer)], [401, 403]);
  assert.equal(await status('remove?member=beta', operator), 403);
  assert.equal(await status('resume', operator), 200);
  await eventually(async () => await status('resume', operator) === 429);

  const withoutStore = await startMember(context, 'beta', {}, { store: { file: '/dev/null/store' } });
  assert.throws(() => withoutStore.order('drain'), /cannot be recorded/);
  assert.equal((await withoutStore.view()).draining, false);
  assert.equal(await withoutStore.metric('troupe_database_up'), 0);
  await withoutStore.logs(/store_down/);
});
