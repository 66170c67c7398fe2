// A real Prometheus with the shipped configuration scrapes a served model, the demo, and the node of the CAF tutorial.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { eventually, program, readText, source, startProcess, temporaryFolder } from '../../integration/operations/running_node.mjs';
import { freePort } from '../../support/free_port.mjs';

const quietSeconds = Number(process.env.TROUPE_QUIET_SECONDS ?? 600);
const dashboardsOf = { model: ['services', 'versions'], demo: ['services', 'versions', 'cluster'], caf: ['services', 'caf'] };
const besideProgram = name => path.join(path.dirname(program), name);

/** Starts a program in a folder of its own. `says` waits for a match in its output. */
function start(context, command, args, folder = temporaryFolder()) {
  const child = startProcess(context, command, args,
    { cwd: folder, env: { PATH: process.env.PATH, HOME: folder, TMPDIR: folder }, timeout: (quietSeconds + 900) * 1000 });
  child.says = pattern => eventually(() => {
    assert.equal(child.exitCode, null, child.output);
    return child.output.match(pattern);
  });
  return child;
}

/** Makes five calls a second until the test ends. The metrics tell how they went. */
function keepCalling(context, call) {
  const timer = setInterval(() => call().catch(() => {}), 200);
  context.after(() => clearInterval(timer));
}

async function startModel(context) {
  const folder = temporaryFolder();
  fs.writeFileSync(path.join(folder, 'model.py'), 'def predict(fails):\n    if fails:\n        raise KeyError("features")\n    return 1\n');
  const [, address] = await start(context, program, ['serve', 'model.py:predict', '--port', '0'], folder).says(/it serves .* http:\/\/([^/]+)\//);
  const model = { address, fails: false };
  keepCalling(context, async () => (await fetch(`http://${address}/v1/services/model`,
    { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(model.fails) })).text());
  return model;
}

/** Returns once the demo has played its faults, and only its load runs on. */
async function startDemo(context) {
  const [, address] = await start(context, program, ['demo', '--keep']).says(/run on until Ctrl-C:\s+http:\/\/([^/]+)\//);
  return { address };
}

async function startCafNode(context) {
  const [taxes, oldPricing, pricing] = [await freePort(), await freePort(), await freePort()].map(String);
  start(context, besideProgram('back_office'), [taxes, oldPricing]);
  const settings = [`caf.connect.taxes=127.0.0.1:${taxes}`, `shop.port=${pricing}`, 'http.port=0'].flatMap(setting => ['--set', setting]);
  const [, address] = await start(context, besideProgram('pricing_node'), ['node', ...settings]).says(/listens on http:\/\/(\S+)\n/);
  keepCalling(context, () => promisify(execFile)(besideProgram('till'), [pricing, 'tea', '2'], { timeout: 10_000 }));
  return { address };
}

/** Returns a function that asks the API of Prometheus. */
async function startPrometheus(context, addresses) {
  const folder = temporaryFolder();
  fs.writeFileSync(path.join(folder, 'prometheus.yml'), readText(source('config/prometheus.yml'))
    .replace('["127.0.0.1:8080"]', JSON.stringify(addresses)).replace('alerts/', source('config/alerts/')));
  const prometheus = start(context, 'prometheus',
    ['--config.file=prometheus.yml', '--storage.tsdb.path=data', '--web.listen-address=127.0.0.1:0'], folder);
  await prometheus.says(/ready to receive web requests/);
  const [, address] = await prometheus.says(/address=(127\.0\.0\.1:[1-9]\d*)/);
  return async (route, parameters) => {
    const { error, data } = await (await fetch(`http://${address}/api/v1/${route}?${new URLSearchParams(parameters)}`)).json();
    assert.ifError(error);
    return data;
  };
}

test('Prometheus watches a served model, the demo and a CAF node', async context => {
  const [model, demo, caf] = await Promise.all([startModel(context), startDemo(context), startCafNode(context)]);
  const nodes = { model, demo, caf };
  const ask = await startPrometheus(context, Object.values(nodes).map(node => node.address));
  const seriesOf = async query => (await ask('query', { query })).result;
  await eventually(async () => (await seriesOf('sum_over_time(up[1m]) >= 3')).length === Object.keys(nodes).length);

  for (const [name, dashboards] of Object.entries(dashboardsOf)) {
    for (const dashboard of dashboards) {
      await context.test(`each query of ${dashboard}.json has a number for ${name}`, async () => {
        const { panels } = JSON.parse(readText(source(`config/grafana/${dashboard}.json`)));
        for (const { expr } of panels.flatMap(panel => panel.targets)) {
          const query = expr.replaceAll('$instance', nodes[name].address).replaceAll('$__rate_interval', '1m');
          assert.ok((await seriesOf(query)).some(series => Number.isFinite(Number(series.value[1]))), query);
        }
      });
    }
  }

  await context.test('each selector of a rule has a series, unless it needs keys, limits or a loss', async () => {
    const selectors = new Set(readText(source('config/alerts/runtime.yaml')).match(/(?<!name: )\btroupe_\w+(\{.*?\})?/g));
    for (const selector of selectors) {
      if (!/service_key_messages|interceptor_decisions|lost_messages/.test(selector)) assert.ok((await seriesOf(selector)).length, selector);
    }
  });

  await context.test(`no rule fires in ${quietSeconds} quiet seconds`, async () => {
    await setTimeout(quietSeconds * 1000);
    assert.deepEqual(await seriesOf('count_over_time(ALERTS{alertstate="firing"}[1d])'), []);
    const rules = (await ask('rules')).groups.flatMap(group => group.rules);
    assert.deepEqual(rules.filter(rule => rule.health !== 'ok'), []);
  });

  await context.test('a model that fails every call pages', async () => {
    model.fails = true;
    await setTimeout(120_000); // This is the `for` of the rule.
    await eventually(async () =>
      (await seriesOf(`ALERTS{alertname="TroupeServiceFails", alertstate="firing", instance="${model.address}"}`)).length);
  });
});
