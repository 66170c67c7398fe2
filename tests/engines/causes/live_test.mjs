// Each run has three new processes, in which "checkout" calls "stock" and that calls "ledger". They get 10 requests a second,
// first for 8 s as they are and then for 8 s with the fault. RUNS is a pattern for the names of the runs to play.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { eventually, run, source, startMember, startProcess, temporaryFolder } from '../../integration/operations/running_node.mjs';

const shop = process.env.TROUPE_SHOP;
const play = (name, body) => test(name, { skip: !name.match(process.env.RUNS ?? '') && 'RUNS does not name it' }, body);

/** It does not wait for one response before the next request. */
async function load(send) {
  const requests = [];
  for (let count = 0; count < 80; ++count, await setTimeout(100)) requests.push(send().catch(() => undefined));
  await Promise.all(requests);
}

/** Gives the process a tenth of the time, as a quota does, until the function that it returns is called. */
function throttle(child) {
  const timer = setInterval(async () => {
    child.kill('SIGCONT');
    await setTimeout(30);
    child.kill('SIGSTOP');
  }, 300);
  return async () => {
    clearInterval(timer);
    await setTimeout(100);
    child.kill('SIGCONT');
  };
}

const kill = child => child.kill('SIGKILL') && undefined;
const freeze = child => child.kill('SIGSTOP') && undefined;

function expectFirst(context, json, service, evidence = /./) {
  const report = JSON.parse(json);
  context.diagnostic(report.summary);
  assert.equal(report.known ? report.suspects[0].service : undefined, service, json);
  assert.match(report.summary, evidence);
}

async function startCluster(context) {
  const folder = temporaryFolder();
  const starter = path.join(folder, 'shop');
  fs.writeFileSync(starter, `#!/bin/sh\nSHOP_CANARY=1 exec '${shop}' "$@"\n`, { mode: 0o700 });
  const store = { file: path.join(folder, 'store.sqlite'), timeout: '30s' };
  const nodes = {};
  const start = async service => {
    const cluster = service === 'checkout' ? {} : { join: nodes.checkout.address };
    // A node finds the note of its crash by its name and address.
    if (nodes[service]) cluster.listen = nodes[service].address;
    const member = await startMember(context, `${service}-node`, cluster, { store, shop: { service } }, starter);
    Object.assign(nodes, { [service]: member });
  };
  for (const service of ['checkout', 'stock', 'ledger']) await start(service);
  const { checkout } = nodes;
  const buy = item => checkout.call('/v1/services/checkout?deadline_ms=2000',
    { method: 'POST', body: `"${item}"`, token: checkout.token(), headers: { 'Content-Type': 'application/json' } });
  await checkout.sees('up up up');
  await eventually(async () => (await checkout.view()).members.every(({ name, services }) =>
    services.includes('traces') && services.includes(name.split('-')[0])));
  return { nodes, start, buy, order: (...args) => checkout.troupe(...args, '--node', checkout.url) };
}

for (const [name, { item = 'tea', harm, cause, evidence }] of Object.entries({
  'quiet': {},
  'killed in the middle': { harm: ({ nodes }) => kill(nodes.stock.child), cause: 'stock', evidence: /on stock-node was lost/ },
  'killed at the end': { harm: ({ nodes }) => kill(nodes.ledger.child), cause: 'ledger', evidence: /on ledger-node was lost/ },
  'killed and started again': {
    harm: async ({ nodes, start }) => {
      kill(nodes.ledger.child);
      await nodes.ledger.child.ended;
      await start('ledger');
    },
    cause: 'ledger', evidence: /was started again/ },
  'frozen': { harm: ({ nodes }) => freeze(nodes.stock.child), cause: 'stock', evidence: /on stock-node was lost/ },
  'slow': { item: 'heavy', cause: 'stock', evidence: /was slow/ },
  'throttled': { harm: ({ nodes }) => throttle(nodes.stock.child), cause: 'stock' },
  'failing': { item: 'lost', cause: 'stock', evidence: /failed/ },
  'with a bad canary': {
    harm: ({ order }) => void order('rollout', 'start', 'stock', '3.0', '--steps', '25,100'),
    cause: 'stock', evidence: /version 3.0, failed.*rollout of stock to 3.0/ },
})) {
  play(`Troupe, ${name}`, async context => {
    const cluster = await startCluster(context);
    await load(() => cluster.buy('tea'));
    const mend = await harm?.(cluster);
    await load(() => cluster.buy(item));
    await mend?.();
    expectFirst(context, cluster.order('trace', 'why', '--json'), cause, evidence);
  });
}

for (const [name, { target = '/', harm, cause }] of Object.entries({
  'quiet': {},
  'killed in the middle': { harm: kill, cause: 'stock' },
  'killed at the end': { harm: kill, cause: 'ledger' },
  'frozen in the middle': { harm: freeze, cause: 'stock' },
  'frozen at the end': { harm: freeze, cause: 'ledger' },
  'slow': { target: '/?stock=slow', cause: 'stock' },
  'throttled': { harm: throttle, cause: 'stock' },
  'failing': { target: '/?stock=failing', cause: 'stock' },
  'limited': { target: '/?ledger=limited', cause: 'ledger' },
})) {
  play(`SDK, ${name}`, async context => {
    const file = path.join(temporaryFolder(), 'spans');
    const services = {};
    const urls = [];
    for (const service of ['ledger', 'stock', 'checkout']) {
      const child = services[service] = startProcess(context, process.env.PYTHON,
        ['-B', source('tests/engines/causes/service.py'), service, file, ...urls.slice(-1)], { env: {} });
      urls.push(`http://127.0.0.1:${(await eventually(() => child.output.match(/port (\d+)\./)))[1]}`);
    }
    const get = suffix => fetch(urls.at(-1) + suffix).then(response => response.text());
    await load(() => get('/'));
    const mend = harm?.(services[cause]);
    await load(() => get(target));
    await mend?.();
    for (const [service, child] of Object.entries(services)) {
      child.kill(harm === freeze && service === cause ? 'SIGKILL' : 'SIGTERM');
      await child.ended;
    }
    expectFirst(context, run(shop, ['trace', 'why', '--json', '--file', file]), cause);
  });
}
