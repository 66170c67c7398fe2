// Models, rollouts and gates of `troupe node`, with minisign and with OpenFeature's provider.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { capture, eventually, importPackage, program, readText, run, source, startMember, startNode, temporaryFolder } from './running_node.mjs';

const grammarModel = source('config/models/grammar.model');

/** Gives the node functions that run commands in its home. */
function withCommands(node) {
  const options = { env: { ...node.env, PATH: `${path.dirname(program)}:${node.env.PATH}` }, cwd: node.home, encoding: 'utf8' };
  const shell = line => spawnSync('sh', ['-c', /^troupe (rollout|gate|models (?!keygen|sign))/.test(line) ? `${line} --node ${node.url}` : line], options);
  return Object.assign(node, {
    succeeds(line) {
      const { status, stdout, stderr } = shell(line);
      assert.equal(status, 0, `${line}\n${stdout}${stderr}`);
      return stdout;
    },
    fails(line, reason, code = 3) {
      const { status, stdout, stderr } = shell(line);
      assert.match(stdout + stderr, reason, line);
      assert.equal(status, code, line);
    },
    async named(headers = {}) {
      const response = await node.call('/v1/discover?deadline_ms=30000',
        { method: 'POST', body: capture, headers: { 'Content-Type': 'application/vnd.tcpdump.pcap', ...headers } });
      assert.equal(response.status, 200, response.text);
      return `${response.headers.get('Troupe-Version').match(/classifier=([^,]*)/)[1]} ${/"label":"Modbus"/.test(response.text)}`;
    },
  });
}

test('the commands of docs/guides/models.md lead from training to a rollback', async context => {
  const node = withCommands(await startNode(context, 'models: {require_signatures: true}'));
  fs.symlinkSync(source('tests'), path.join(node.home, 'tests'));
  const lines = readText(source('docs/guides/models.md')).split('## ')[1].match(/^(troupe|for|curl) .*/gm)
    .filter(line => line !== 'troupe node &').map(line => line.replace(/ +#.*/, '').replace('http://127.0.0.1:8080', node.url));
  const runUntil = last => lines.splice(0, lines.findIndex(line => line.includes(last)) + 1).map(node.succeeds).at(-1);

  assert.match(runUntil('evaluate'), /dns +\d+ +100.0 % +[\d.]+ % +100.0 %/i, 'the new version names DNS');
  assert.match(readText(path.join(node.home, 'confusion.svg')), /^<svg .*classifier 2.0/s);
  runUntil('curl');
  await eventually(() => /active: Modbus.*\n.*shadow: unknown/.test(node.succeeds('troupe rollout examples classifier')));
  assert.equal(await node.named(), 'configured true');
  runUntil('--share');
  const answers = new Set();
  for (let key = 0; key < 60; ++key) answers.add(await node.named({ 'X-Routing-Key': `${key}` }));
  assert.deepEqual([...answers].sort(), ['2.0 false', 'configured true'], 'no cache mixes the versions');
  runUntil('promote');
  assert.equal(await node.named(), '2.0 false');
  const pinned = { 'Troupe-Version': 'classifier=configured' };
  await assert.rejects(node.named(pinned), /only an operator may pin it/);
  assert.equal(await node.named({ ...pinned, Authorization: `Bearer ${node.token()}` }), 'configured true');
  assert.match((await node.call('/v1/tree')).text, /services\/classifier@2.0\/workers\/worker-1/);
  const metrics = await eventually(async () => (await node.call('/metrics')).text.match(/.*troupe_version_confidence_count{[^}]*2.0.*/s)?.[0]);
  for (const series of [/troupe_version_role{role="primary",service="classifier",version="2.0"} 1/, /troupe_version_seconds_count{mode="balanced"/,
    /troupe_model_protocols{service="classifier",version="configured"} \d{3}/, /troupe_variant_requests_total/]) assert.match(metrics, series);
  const documented = readText(source('docs/reference/metrics.md'))
    .matchAll(/^\| `(troupe_(?:version|variant|model|rollout)_\w+)` \| (\w+)/gm);
  assert.deepEqual([...documented].map(([, name, type]) => `${name} ${type}`).sort(),
    metrics.match(/(?<=# TYPE )troupe_(version|variant|model|rollout)_.*/g).sort());
  assert.match(runUntil('history'), /model add.*rollout start.*rollout promoted.*rollout rollback/s);
  assert.equal(await node.named(), 'configured true');
  assert.deepEqual(lines, []);
});

test('minisign accepts our signatures and keys, and we accept its', async context => {
  const node = withCommands(await startNode(context, 'models: {require_signatures: true, max_bytes: 2MiB}'));
  const add = (file, version, more = '') => `troupe models add grammar ${file} --version ${version} ${more}`;
  fs.copyFileSync(grammarModel, path.join(node.home, 'a.model'));
  node.fails(add('a.model', 1), /a.model has no signature/);
  for (const line of ['troupe models keygen ours', 'minisign -G -W -p its.pub -s its.key', 'troupe models trust ours.pub']) node.succeeds(line);
  node.fails(add('a.model', 1, '--key its.key'), /which this node does not trust/);
  node.fails('troupe models trust its.key', /no public key/);
  node.succeeds('troupe models trust its.pub');
  ['-s its.key', '-s its.key -l', '-s ours.key'].forEach((options, version) => {
    node.succeeds(`minisign -S -m a.model ${options}`);
    node.succeeds(add('a.model', version));
  });
  node.succeeds(add('a.model', 7, '--key ours.key'));
  node.succeeds('troupe models export grammar 7 copy');
  assert.match(node.succeeds('minisign -V -m copy/a.model -p ours.pub'), /Trusted comment: troupe-model grammar 7 1\/1/);
  node.succeeds('troupe models sign grammar a.model --version 8 --key its.key');
  node.succeeds('minisign -V -m a.model -p its.pub');
  node.fails(add('a.model', 9), /was signed as 'troupe-model grammar 8/);
  node.succeeds('printf x | dd of=a.model bs=1 seek=5000 conv=notrunc');
  node.fails(add('a.model', 8), /is not the file that was signed/);
  node.fails(add('ours.pub', 8, '--key ours.key'), /this is no model for grammar/);
  node.fails(add(source('config/models/classifier.model'), 8, '--key ours.key'), /models.max_bytes is 2097152/);
  node.fails(add('a.model', '../8', '--key ours.key'), /cannot be the name of a version/);

  node.succeeds('troupe models activate grammar 7');
  assert.match((await node.discover()).headers.get('Troupe-Version'), /grammar=7/);
  assert.match(node.succeeds('troupe models verify'), /All hashes and signatures are right/);
  node.succeeds(`troupe models revoke ${readText(path.join(node.home, 'ours.pub')).match(/key (\w+)/)[1]}`);
  node.fails('troupe models verify grammar 7', /which is revoked/, 1);
  assert.match((await node.discover()).headers.get('Troupe-Version'), /grammar=configured/);
});

test('a node without its model is degraded, and takes one from a member with the same store', async context => {
  const store = { file: path.join(temporaryFolder(), 'store.sqlite'), timeout: '30s' };
  const alpha = withCommands(await startMember(context, 'alpha', {}, { store }));
  const beta = withCommands(await startMember(context, 'beta', { join: alpha.address }, { store, models: { classifier: '/no/such.model' } }));
  assert.match((await beta.call('/health')).text, /"models".{0,30}degraded.*no\/such.model/);
  await beta.sees('up up');
  alpha.succeeds(`troupe models add classifier ${source('config/models/classifier.model')} --version 2`);
  alpha.succeeds('troupe models activate classifier 2');
  for (const node of [alpha, beta]) await eventually(async () => await node.named() === '2 true');
  for (const node of [alpha, beta]) assert.match(await node.named({ 'Troupe-Version': 'classifier=configured', Authorization: `Bearer ${node.token()}` }), /^configured/);
});

test('a batch has a result or an error for each input', async context => {
  const node = await startNode(context);
  const batch = (inputs, query = 'deadline_ms=30000') => node.call(`/v1/discover/batch?${query}`,
    { method: 'POST', body: JSON.stringify({ inputs }), headers: { 'Content-Type': 'application/json' } });
  const inputs = Array.from({ length: 30 }, (_, index) => ({ name: `input ${index}`, messages: [{ hex: index === 3 ? 'xy' : `01${index + 10}` }] }));
  const { results } = JSON.parse((await batch(inputs)).text);
  assert.deepEqual(results.map(({ result, error }) => result?.input ?? error.code), inputs.map(({ name }, index) => index === 3 ? 'bad_input' : name));
  const late = await batch(Array(1000).fill({ capture: capture.toString('base64'), use_cache: false }), 'deadline_ms=1');
  assert.equal(JSON.parse(late.text).results.at(-1).error.code, 'deadline_exceeded');
  assert.equal((await batch(Array(1001).fill({}))).status, 413);
  assert.equal((await batch([])).status, 400);
  assert.equal(run('find', [node.home, '-name', '*.sqlite']), '', 'without an order, a node creates no store');
});

test('a gate closes a route, and answers the provider of OpenFeature', async context => {
  const node = withCommands(await startNode(context));
  node.succeeds('troupe gate off discovery --reason "until noon"');
  const closed = await node.discover();
  assert.deepEqual([closed.status, JSON.parse(closed.text).error.what], [503, "the feature 'discovery' is switched off: until noon"]);
  node.succeeds('troupe gate on discovery');
  assert.equal((await node.discover()).status, 200);

  const { OpenFeature } = await importPackage('@openfeature/server-sdk');
  const { OFREPProvider } = await importPackage('@openfeature/ofrep-provider');
  await OpenFeature.setProviderAndWait(new OFREPProvider({ baseUrl: node.url }));
  const ask = async (flag, user) => {
    const { value, reason, errorCode } = await OpenFeature.getClient().getBooleanDetails(flag, false, user);
    return `${value} ${errorCode ?? reason}`;
  };
  for (const line of ['share checkout 25', 'on checkout --tenant acme', 'off checkout --tenant evil']) node.succeeds(`troupe gate ${line}`);
  assert.equal(await ask('discovery', {}), 'true STATIC');
  assert.equal(await ask('checkout', { targetingKey: 'u', tenant: 'acme' }), 'true TARGETING_MATCH');
  assert.equal(await ask('checkout', { targetingKey: 'evil' }), 'false TARGETING_MATCH');
  assert.equal(await ask('checkout', {}), 'false TARGETING_KEY_MISSING');
  assert.equal(await ask('checkout', { tenant: [7] }), 'false INVALID_CONTEXT');
  node.succeeds('troupe gate on checkout --tenant 7');
  assert.equal(await ask('checkout', { tenant: 7 }), 'true TARGETING_MATCH');
  assert.equal(await ask('nothing', {}), 'false FLAG_NOT_FOUND');
  let open = 0;
  for (let user = 0; user < 200; ++user) open += await ask('checkout', { targetingKey: `${user}` }) === 'true SPLIT';
  assert.ok(open > 30 && open < 70, `${open}`);

  const all = headers => node.call('/ofrep/v1/evaluate/flags',
    { method: 'POST', body: '{"context": {"tenant": "acme"}}', headers: { 'Content-Type': 'application/json', ...headers } });
  const tag = { 'If-None-Match': (await all()).headers.get('ETag') };
  assert.equal((await all(tag)).status, 304);
  node.succeeds('troupe gate off checkout');
  assert.deepEqual(JSON.parse((await all(tag)).text).flags[0], { key: 'checkout', value: false, reason: 'STATIC', variant: 'off' });
  for (const tenant of [7, [7], Array(1000).fill(7)]) assert.equal(await ask('checkout', { tenant }), 'false STATIC');
  assert.match(run(program, ['gate', 'list', '--node', node.url], { env: node.env }), /checkout +off/);
});

test('training warns of a label that the model never names', async context => {
  const node = withCommands(await startNode(context));
  fs.symlinkSync(source('tests'), path.join(node.home, 'tests'));
  node.succeeds('for p in dns http mqtt ntp redis snmp; do mkdir -p few/$p && cp tests/captures/$p.pcap few/$p/; done');
  assert.match(node.succeeds('troupe train classifier few --model few.model'), /warning: the model names no flow of dns/i);
});
