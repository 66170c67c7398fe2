// Three processes of a program with one service. The third has a new version that fails 5 % of its calls.
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { eventually, startMember, temporaryFolder } from './running_node.mjs';

const overview = async node => JSON.parse((await node.call('/v1/rollouts')).text);
const phaseOn = async node => (await overview(node)).services[0]?.rollout?.phase;  // A new node may not have read it yet.

async function price(node) {
  const response = await node.call('/v1/services/pricing',
    { method: 'POST', body: '""', token: node.token(), headers: { 'Content-Type': 'application/json' } });
  const version = response.headers.get('Troupe-Version');
  assert.ok(response.status === 200 ? response.text === { '1.0': '""', '2.0': '"2.0"' }[version] : version === '2.0', response.text);
  return version;
}

/** Sends so many calls to each node, and returns how many the new version has got. */
async function load(nodes, calls) {
  const versions = await Promise.all(nodes.flatMap(node => Array.from({ length: calls }, () => price(node))));
  return versions.filter(version => version === '2.0').length;
}

for (const killsJudge of [false, true]) {
  test(`a canary with 5 % errors is rolled back without an operator${killsJudge ? ', although its judge is killed' : ''}`, async context => {
    const store = { file: path.join(temporaryFolder(), 'store.sqlite'), timeout: '30s' };
    const start = (name, shop, join) => startMember(context, name, join ? { join } : {}, { store, shop }, process.env.TROUPE_SHOP);
    const alpha = await start('alpha', {});
    const beta = await start('beta', {}, alpha.address);
    const faulty = { version: '2.0', errors: 0.05 };
    const gamma = await start('gamma', faulty, alpha.address);
    const nodes = [alpha, beta, gamma];
    for (const node of nodes) {
      await eventually(async () => (await node.view()).members.every(({ services }) => services.length === 2) &&
        (await overview(node)).services[0]?.versions.map(version => version.nodes.length).join() === '2,1');
    }
    await eventually(async () => await price(gamma) === '1.0');
    assert.equal(await load(nodes, 10), 0, 'the new program gets no call before its rollout');

    alpha.troupe('rollout', 'start', 'pricing', '2.0', '--node', alpha.url);
    const judge = { alpha, beta, gamma }[await eventually(async () => (await overview(alpha)).judge)];
    await eventually(() => load(nodes, 5));
    if (killsJudge) {
      judge.child.kill('SIGKILL');
      nodes.splice(nodes.indexOf(judge), 1);
      for (const node of nodes) await eventually(async () => (await node.view()).members.filter(({ state }) => state === 'up').length === 2);
      assert.equal(await eventually(() => phaseOn(nodes[0])), 'running');
      if (judge === gamma) nodes.push(await start('delta', faulty, alpha.address));  // The canary needs a node.
    }
    const last = nodes.at(-1);
    await eventually(async () => await load(nodes, 20) >= 0 && await phaseOn(last) === 'rolled_back');
    for (const node of nodes) await eventually(async () => await phaseOn(node) === 'rolled_back');
    await eventually(async () => await price(last) === '1.0');
    assert.equal(await load(nodes, 30), 0);
    assert.match(last.troupe('rollout', 'history', '--node', last.url), / judge {2}rollout rolled_back {2}pricing: canary of 2.0: 2.0 ha. .*errors/);
  });
}
