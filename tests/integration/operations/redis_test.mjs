// A node with real Redis servers that are not what it needs: a replica, a cluster, and one with users.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import test from 'node:test';
import { newCertificate } from '../../runtime/http_client/peers.mjs';
import { freePort } from '../../support/free_port.mjs';
import { eventually, program, run, startNode, startProcess, temporaryFolder } from './running_node.mjs';

async function startRedis(context, ...args) {
  const port = await freePort();
  const child = startProcess(context, 'redis-server', ['--port', port, '--bind', '127.0.0.1', '--save', '', '--dir', temporaryFolder(), ...args]);
  await eventually(() => assert.equal(child.exitCode, null, child.output) ?? child.output.includes('Ready to accept'));
  return { port, command: (...words) => run('redis-cli', ['-p', port, ...words]).trim() };
}

async function startCachingNode(context, redis, cache = {}) {
  const node = await startNode(context, JSON.stringify({ cache: { tier: 'hybrid', redis_port: redis.port, redis_timeout: '2s', ...cache } }));
  return Object.assign(node, {
    logs: pattern => eventually(() => pattern.test(node.log())),
    invalidate: () => node.call('/v1/cache/invalidate', { method: 'POST', token: node.token() }),
    async storesAnAnswer() {
      await node.logs(/shared_cache_up/);
      assert.equal((await node.discover()).status, 200);
      await eventually(() => redis.command('DBSIZE') === '1');
    },
  });
}

test('an invalidation that a demoted primary rejects says so, and is repeated when it is one again', async context => {
  const redis = await startRedis(context);
  const silent = net.createServer(socket => socket.on('error', () => {}).unref()).listen(0, '127.0.0.1').unref();
  await once(silent, 'listening');
  const node = await startCachingNode(context, redis);
  await node.storesAnAnswer();
  redis.command('REPLICAOF', '127.0.0.1', silent.address().port);
  const response = await node.invalidate();
  assert.equal(response.status, 503);
  assert.match(response.text, /READONLY: it is a replica.*repeats it/);
  assert.match((await node.call('/health')).text, /breaker\/store/);
  assert.equal(redis.command('DBSIZE'), '1');
  redis.command('REPLICAOF', 'NO', 'ONE');
  await node.logs(/shared_cache_not_invalidated[^]*shared_cache_invalidated/);
  assert.equal(redis.command('DBSIZE'), '0');
  assert.equal((await node.invalidate()).status, 200);
});

test('a Redis Cluster is named as the reason, and discovery goes on without it', async context => {
  const start = async () => {
    const bus = await freePort();
    return { bus, ...await startRedis(context, '--cluster-enabled', 'yes', '--cluster-port', bus) };
  };
  const [empty, owner] = [await start(), await start()];
  owner.command('CLUSTER', 'ADDSLOTSRANGE', 0, 16383);
  empty.command('CLUSTER', 'MEET', '127.0.0.1', owner.port, owner.bus);
  await eventually(() => empty.command('GET', 'key').startsWith('MOVED'));
  const node = await startCachingNode(context, empty);
  await node.logs(/shared_cache_up/);
  assert.equal((await node.discover()).status, 200);
  const response = await node.invalidate();
  assert.equal(response.status, 503);
  assert.match(response.text, /part of a Redis Cluster/);
  await node.logs(/shared_cache_down.*MOVED[^]*shared_cache_down.*CROSSSLOT/);
  assert.equal(node.log().match(/shared_cache_up/g).length, 1);
});

function fileWith(text) {
  const file = `${temporaryFolder()}/file`;
  fs.writeFileSync(file, text, { mode: 0o600 });
  return file;
}

test('with TLS a node stores its answers, and trusts only the CA that it names', async context => {
  const [server, other] = ['server', 'other'].map(newCertificate);
  const [port, key] = [await freePort(), fileWith(server.key)];
  const redis = await startRedis(context, '--tls-port', port, '--tls-cert-file', server.file, '--tls-key-file', key, '--tls-ca-cert-file', server.file);
  const tls = { redis_port: port, redis_tls: true, redis_ca_file: server.file, redis_certificate_file: server.file, redis_key_file: key };
  for (const [change, reason] of [[{ redis_ca_file: other.file }, /not valid for 127.0.0.1/], [{ redis_address: 'localhost' }, /not valid for localhost/],
    [{ redis_certificate_file: '', redis_key_file: '' }, /TLS has failed/]]) {
    const rejected = await startCachingNode(context, redis, { ...tls, ...change });
    await rejected.logs(reason);
    assert.doesNotMatch(rejected.log(), /shared_cache_up/);
  }
  const node = await startCachingNode(context, redis, tls);
  await node.storesAnAnswer();
  assert.equal((await node.invalidate()).status, 200);
  assert.equal(redis.command('DBSIZE'), '0');
});

test('a node does not start if its password would leave the machine without TLS', () => {
  const keys = ['http.port=0', 'cache.tier=redis', 'cache.redis_address=redis.invalid', `cache.redis_password_file=${fileWith('a-password-of-the-test')}`];
  const ended = spawnSync(program, ['node', ...keys.map(key => `--set=${key}`)],
    { encoding: 'utf8', timeout: 60_000, env: { ...process.env, XDG_STATE_HOME: temporaryFolder() } });
  assert.match(ended.stderr, /only by TLS, or to loopback; set cache.redis_tls for redis.invalid/);
  assert.equal(ended.status, 2);
});

test('a user with the documented rights can do all, and one with a wrong password nothing', async context => {
  const password = 'a-password-of-the-test';
  const redis = await startRedis(context);
  redis.command('ACL', 'SETUSER', 'troupe', 'on', `>${password}`, '~troupe:*', '+ping', '+get', '+pttl', '+set', '+scan', '+unlink');
  const login = text => {
    const file = `${temporaryFolder()}/password`;
    fs.writeFileSync(file, text, { mode: 0o600 });
    return { redis_user: 'troupe', redis_password_file: file };
  };
  const stranger = await startCachingNode(context, redis, login(`not-${password}`));
  await stranger.logs(/refuses cache.redis_user.*WRONGPASS/);
  assert.doesNotMatch(stranger.log(), new RegExp(`shared_cache_up|${password}`));
  redis.command('ACL', 'SETUSER', 'default', '-@all', '+dbsize', '+acl');
  const node = await startCachingNode(context, redis, login(password));
  await node.storesAnAnswer();
  redis.command('ACL', 'SETUSER', 'troupe', '-unlink');
  assert.match((await node.invalidate()).text, /NOPERM/);
  redis.command('ACL', 'SETUSER', 'troupe', '+unlink');
  await eventually(() => redis.command('DBSIZE') === '0');
});
