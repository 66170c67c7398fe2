// Explanations on the command line, over HTTP, for versions from the registry, and on the page.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { capture, eventually, importPackage, program, run, source, startNode, temporaryFolder } from './running_node.mjs';

const modbus = source('tests/captures/modbus_poll.pcap');
const troupe = (...args) => run(program, args, { env: { HOME: temporaryFolder() } });
const firstGroup = text => JSON.parse(text).results[0];
const sum = numbers => numbers.reduce((total, number) => total + number, 0);

function assertComplete({ explanation }) {
  assert.equal(explanation.missing, undefined);
  assert.ok(explanation.protocol.length > 0 && explanation.format.length > 0);
  for (const { features, value, expected, confidence, confidence_parts: parts } of [...explanation.protocol, ...explanation.format]) {
    assert.ok(Math.abs(sum(features.map(part => part.contribution)) / (value - expected) - 1) < 1e-3);
    assert.ok(Math.abs(sum(parts.map(part => part.contribution)) - confidence) < 1e-9);
  }
}

test('--explain adds a member, changes no finding, and leaves the file readable', () => {
  const saved = path.join(temporaryFolder(), 'format.json');
  const args = ['discover', '--format', 'json', '--hint', '0:2 = transaction', modbus];
  const [plain, explained] = [firstGroup(troupe(...args)), troupe(...args, '--explain')];
  assert.equal(plain.explanation, undefined);
  assertComplete(firstGroup(explained));
  for (const part of ['format', 'classification', 'validation']) assert.deepEqual(firstGroup(explained).result[part], plain.result[part]);
  fs.writeFileSync(saved, explained);
  assert.match(troupe('discover', '--explain', '--refine', saved, modbus), /Missing for the format: it was refined/);
});

test('classify explains each flow, in colours or as JSON', () => {
  assert.match(troupe('classify', '--explain', '--color', 'always', modbus), /The flow is Modbus.*48;5;75m/s);
  for (const flow of troupe('classify', '--explain', '--format', 'jsonl', modbus).trim().split('\n').map(line => JSON.parse(line)))
    assert.equal(flow.explanation.confidence, flow.confidence);
});

test('a node explains on request, also a cached result, and says when the time did not suffice', async context => {
  const node = await startNode(context);
  const first = firstGroup((await node.discover('&explain=true')).text);
  assertComplete(first);
  assert.equal(firstGroup((await node.discover()).text).explanation, undefined);
  assert.equal((await node.discover('&explain=perhaps')).status, 400);
  const post = (deadline, headers) => node.call(`/v1/discover?deadline_ms=${deadline}`, { method: 'POST',
    body: JSON.stringify({ capture: capture.toString('base64'), explain: true }), headers: { 'Content-Type': 'application/json', ...headers } });
  const again = firstGroup((await post(30000)).text);
  assert.ok(again.result.from_cache);
  assert.deepEqual(again.explanation, first.explanation);
  assert.match((await post(30000, { Accept: 'application/x-protobuf' })).text, /The flow is Modbus/);
  // The time that suffices for the cached result, but not for its explanation, depends on the machine.
  const deadlines = [30, 15, 60, 8, 120, 240];
  let turn = 0;
  await eventually(async () => /"missing":"[^"]*no time was left/.test((await post(deadlines[turn++ % deadlines.length])).text));
});

test('the registry loads, shadows and explains both networks, and a version of the grammar', async context => {
  const node = await startNode(context);
  const order = (...args) => node.troupe(...args, '--node', node.url);
  const activate = async (name, version) => {
    order('rollout', 'start', name, version, '--share', '50');
    order('rollout', 'promote', name);
    await eventually(async () => (await node.discover()).headers.get('Troupe-Version').includes(`${name}=${version}`));
  };
  order('models', 'add', 'grammar', source('config/models/grammar.model'), '--version', '4.0');
  await activate('grammar', '4.0');
  for (const label of ['dns', 'http', 'modbus_poll'])
    fs.cpSync(source(`tests/captures/${label}.pcap`), path.join(node.home, `labelled/${label}/${label}.pcap`));
  for (const [kind, version] of [['recurrent', '3.0'], ['convolutional', '3.1']]) {
    const file = path.join(node.home, `${kind}.model`);
    node.troupe('train', 'classifier', path.join(node.home, 'labelled'), '--kind', kind, '--model', file);
    order('models', 'add', 'classifier', file, '--version', version);
    if (kind === 'recurrent') {
      order('rollout', 'start', 'classifier', version, '--shadow');
      await eventually(async () => await node.discover() && /active: Modbus.*\n.*shadow: /.test(order('rollout', 'examples', 'classifier')));
    }
    await activate('classifier', version);
    const group = firstGroup((await node.discover('&explain=true')).text);
    assertComplete(group);
    const [{ model, messages }] = group.explanation.protocol;
    assert.equal(model, `${kind} 1`);
    assert.equal(sum(messages.map(message => message.attention ?? 0)).toFixed(4), kind === 'recurrent' ? '1.0000' : '0.0000');
  }
});

/** Writes a log of Zeek with ordinary connections, to which the forest is fitted, and then a flood. */
function floodLog() {
  const connection = (ts, index, state, packets) => JSON.stringify({ ts: 1.7e9 + ts, 'id.orig_h': `10.3.${index >> 8}.${index & 255}`,
    'id.orig_p': 40000, 'id.resp_h': '10.0.0.9', 'id.resp_p': 80, proto: 'tcp', duration: packets / 100, conn_state: state, orig_pkts: packets,
    resp_pkts: packets - 1, orig_bytes: 90 * (packets - 1), resp_bytes: 900 * (packets - 1), orig_ip_bytes: 130 * packets - 90, resp_ip_bytes: 940 * (packets - 1) });
  const indices = [...Array(2500).keys()];
  const file = path.join(temporaryFolder(), 'conn.log');
  fs.writeFileSync(file, [...indices.map(index => connection(index, index % 50, 'SF', 6 + index % 7 + index % 11 + index % 13)),
    ...indices.map(index => connection(2500 + index / 500, 50 + index, 'S0', 1))].join('\n'));
  return file;
}

test('detect explains the vote, the boosted trees and the forest, and changes no incident', () => {
  const log = floodLog();
  const line = troupe('detect', '--explain', '--format', 'jsonl', log);
  assert.deepEqual(JSON.parse(line, (key, value) => key === 'explanation' ? undefined : value), JSON.parse(troupe('detect', '--format', 'jsonl', log)));
  for (const model of ['ddos', 'forest']) {
    const { explanation, measurements } = JSON.parse(line).evidence.find(each => each.detector === model);
    assert.ok(Math.abs(sum(explanation.confidence_parts.map(part => part.contribution)) - measurements[0].value) < 1e-4);
    assert.ok(Math.abs(sum(explanation.features.map(part => part.contribution)) + explanation.expected - explanation.value) < 1e-9);
    assert.deepEqual(explanation.path.map(each => each.step), ['features', 'trees', `model ${model}`, 'vote']);
  }
  assert.match(troupe('detect', '--explain', log), /The vote passed because.*runner-up.*Confidence/s);
});

const executablePath = process.env.PATH.split(':').map(folder => path.join(folder, 'chromium')).find(fs.existsSync);

test('the page colours the bytes, and explains an incident', { skip: !executablePath && 'there is no chromium in PATH' }, async context => {
  const { default: { chromium } } = await importPackage('playwright-core');
  const node = await startNode(context);
  const browser = await chromium.launch({ executablePath, args: ['--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'] });
  context.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  await page.goto(`${node.url}/#discover`);
  await page.locator('#capture').setInputFiles(modbus);
  await page.getByLabel('Show what the models looked at').check();
  await page.getByText(/^The flow is Modbus/).waitFor();
  assert.ok(await page.locator('.saliency-4').first().isVisible());
  await page.locator('.explanation').screenshot({ path: 'explanation.png' });
  await page.getByRole('link', { name: 'Threats' }).click();
  await page.getByLabel('Explain the vote and the models').check();
  await page.locator('#threats-file').setInputFiles(floodLog());
  await page.locator('.incident summary').click();
  await page.getByText(/^The model ddos answers "flood"/).waitFor();
  await page.locator('.incident').screenshot({ path: 'incident.png' });
});
