// The node's page in Chromium. The screenshots in docs/images are those that this test leaves in its working directory.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import test from 'node:test';
import { assertAccessible, newPage } from './browser_page.mjs';
import { capture, eventually, program, readText, run, source, startMember, startNode } from './running_node.mjs';

test('`troupe open` leads to the live status, where a keyboard can switch a breaker', async context => {
  const node = await startNode(context);
  const page = await newPage(context);
  run(program, ['open', node.url], { env: { ...node.env, BROWSER: 'true' } });
  await page.goto(`file://${node.tokenFile}.html`, { waitUntil: 'commit' });
  await page.waitForURL(`${node.url}/#status`);
  await eventually(async () => {
    await node.discover('&use_cache=false');
    return (await page.locator('.chart path').last().getAttribute('d')).split('L').length > 6;
  });
  assert.match(await page.locator('#tiles').innerText(), /Requests per second\s+[1-9][^]*99th percentile\s+[\d.]+ m?s/);

  await page.locator('summary', { hasText: 'grammar' }).press('Enter');
  await page.getByLabel('Open classifier').press('Enter');
  await eventually(async () => await node.discover('&use_cache=false') && page.getByText('it is forced_open').isVisible());
  assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Open classifier', 'an update keeps the focus');
  assert.equal(await page.locator('details[open] > summary', { hasText: 'grammar' }).count(), 1, 'and open branches');
  await page.screenshot({ path: 'status.png', fullPage: true });
  await assertAccessible(page);

  await page.setViewportSize({ width: 375, height: 760 });
  await assertAccessible(page);
  await page.evaluate(() => scrollTo(0, 0));
  await page.screenshot({ path: 'phone.png' });

  node.child.kill('SIGKILL');
  await page.getByText('The status is not up to date: the node does not answer.').waitFor();
});

test('the tab of alerts shows what fires, and texts as texts', async context => {
  const rules = { large: { metric: 'process_resident_memory_bytes', threshold: 1, summary: '<b>too large</b>' } };
  const node = await startNode(context,
    JSON.stringify({ alerts: { interval: '200ms', group_wait: '0s', rules, channels: { journal: { type: 'log' } } } }));
  const page = await newPage(context);
  await page.goto(`${node.url}/#token=${node.token()}`);
  await page.goto(`${node.url}/#alerts`);
  await page.locator('#alerts-view').getByText('<b>too large</b>').waitFor();
  await page.getByText('channel=journal').waitFor();
  await page.screenshot({ path: 'alerts.png' });
  await assertAccessible(page);
});

test('the tab of threats says that it begins with the start of the node, and counts one flow as one', async context => {
  const node = await startNode(context, 'learning: {enabled: true}\ndetection: {logs: [absent.log]}');
  const page = await newPage(context);
  await page.goto(`${node.url}/#token=${node.token()}`);
  await page.goto(`${node.url}/#threats`);
  await page.getByText("since this node's start. For earlier ones, see Findings and Alerts.").waitFor();
  assert.doesNotMatch(await page.locator('#threats-live').innerText(), /There are none/);
  const line = JSON.stringify({
    timestamp: '2024-01-01T00:00:00.000000+0000', event_type: 'alert', src_ip: '10.0.0.1', src_port: 40000, dest_ip: '192.0.2.7', dest_port: 80,
    proto: 'TCP', alert: { signature_id: 1, signature: 'a call home', category: 'A Network Trojan was detected', severity: 1 },
  });
  await page.setInputFiles('#threats-file', { name: 'eve.json', mimeType: 'text/plain', buffer: Buffer.from(line) });
  await page.getByText(/UTC, 1 flow$/).waitFor();
});

test('the tab of threats shows a scan in a log, the entry that silences it, and its evidence where it is judged', async context => {
  const node = await startNode(context, 'learning: {enabled: true}');
  const page = await newPage(context);
  const lines = Array.from({ length: 40 }, (_, port) => JSON.stringify({
    ts: port, 'id.orig_h': '10.0.0.1', 'id.orig_p': 40000, 'id.resp_h': '10.0.0.2', 'id.resp_p': port, proto: 'tcp', conn_state: 'REJ',
    orig_pkts: 1, resp_pkts: 1,
  }));
  lines.push(JSON.stringify({
    timestamp: '1970-01-01T00:01:00.000000+0000', event_type: 'alert', src_ip: '10.0.0.1', src_port: 40000, dest_ip: '192.0.2.7', dest_port: 80,
    proto: 'TCP', alert: { signature_id: 1, signature: '<b>odd</b> agent', severity: 3 },
  }));
  await page.goto(`${node.url}/#token=${node.token()}`);
  await page.goto(`${node.url}/#threats`);
  await page.getByText('This node has no input').waitFor();
  await page.setInputFiles('#threats-file', { name: '<b>conn.log', mimeType: 'text/plain', buffer: Buffer.from(lines.join('\n')) });
  await page.getByText('40 records of <b>conn.log: 1.').waitFor();
  await page.getByText('from 10.0.0.1 to 10.0.0.2').click();
  await page.getByText('kind=scan source=10.0.0.1').waitFor();
  await page.locator('.story li').last().getByText('<b>odd</b> agent').waitFor();
  await page.screenshot({ path: 'threats.png' });
  await assertAccessible(page);
  await page.locator('.story').getByRole('link', { name: '10.0.0.2' }).click();
  await page.waitForURL('**/#threats?host=10.0.0.2');
  await page.locator('.story li').getByText('scan from 10.0.0.1').waitFor();
  await page.goto(`${node.url}/#threats?host=<b>x`);
  await page.getByText('The story of <b>x').waitFor();
  await eventually(async () => JSON.parse((await node.call('/v1/findings', { token: node.token() })).text).total > 0);
  await page.getByRole('link', { name: 'Findings' }).click();
  await page.locator('#finding-details').getByText(/found by port_scan \(\w+ [\d.]+, threshold \d/).waitFor();
  await page.getByRole('link', { name: /^Finding \d+$/ }).click();
  await page.reload();
  await page.getByText('Only this finding.').waitFor();
  await page.locator('#finding-details').getByText('found by port_scan').waitFor();
  await page.screenshot({ path: 'evidence.png' });
  await page.goto(`${node.url}/#findings?id=999`);
  await page.getByText('Finding 999 cannot be shown').waitFor();
});

test('the tab of rollouts shows shares, the course of the verdict, and texts as texts', async context => {
  const node = await startNode(context);
  const order = (...args) => node.troupe(...args, '--node', node.url);
  order('models', 'add', 'classifier', source('config/models/classifier.model'), '--version', '2.0');
  order('rollout', 'start', 'classifier', '2.0', '--steps', '25,50,100', '--step-time', '0s', '--approve',
    '--criteria', 'errors=10%,latency=report');
  order('gate', 'share', 'new-checkout', '25', '--reason', '<b>first</b> customers');
  const page = await newPage(context);
  await page.goto(`${node.url}/#token=${node.token()}`);
  await page.goto(`${node.url}/#rollouts`);
  await eventually(async () => await node.discover('&use_cache=false&mode=fast') &&
    JSON.parse((await node.call('/v1/rollouts?service=classifier')).text).services[0].rollout.phase === 'waiting');
  await page.getByText('it needs approval').waitFor();
  await page.getByRole('img', { name: '2.0: 50 %, configured: 50 %' }).waitFor();
  await page.getByRole('img', { name: 'The evidence for a pass is at 100.00 %' }).waitFor();
  await page.getByText('<b>first</b> customers').waitFor();
  await page.screenshot({ path: 'rollouts.png', clip: { x: 0, y: 0, width: 1200, height: 664 } });
  await assertAccessible(page);
  await page.setViewportSize({ width: 375, height: 760 });
  await assertAccessible(page);
});

test('the status shows the members of a cluster with their links and services', async context => {
  const alpha = await startMember(context, 'alpha');
  const [beta, gamma] = await Promise.all(['beta', 'gamma'].map(name => startMember(context, name, { join: alpha.address })));
  await alpha.sees('up up up');
  beta.order('drain');
  gamma.child.kill('SIGKILL');
  const page = await newPage(context);
  await page.goto(alpha.url);
  await page.locator('#members').getByText('down').waitFor();
  const { status } = JSON.parse((await alpha.call('/health')).text);
  assert.match(await page.locator('#node-state').innerText(), new RegExp(`^${status} \\d+ problems? gamma is down`), 'the state is that of /health');
  assert.match(await page.title(), new RegExp(`^alpha: ${status}, \\d+ problem`));
  assert.match(await page.locator('#members').innerText(), /alpha\s+up.*this node.*beta\s+up draining.*KiB sent.*discovery.*gamma\s+down/s);
  await page.locator('#cluster').screenshot({ path: 'cluster.png' });
  await assertAccessible(page);
});

test('a dropped capture is shown with types, fields, order and exports, without a token', async context => {
  const node = await startNode(context);
  const page = await newPage(context, { colorScheme: 'dark' });
  await page.goto(node.url);
  const dataTransfer = await page.evaluateHandle(bytes => {
    const transfer = new DataTransfer();
    transfer.items.add(new File([new Uint8Array(bytes)], 'modbus_poll.pcap'));
    return transfer;
  }, [...capture]);
  await page.dispatchEvent('main', 'drop', { dataTransfer });
  await page.getByText(/^Modbus, /).waitFor();
  const types = page.locator('button[aria-pressed]');
  await types.last().press('Space');
  await page.getByText(`Samples of ${await types.last().innerText()}`).waitFor();
  const bytes = (await page.locator('.hex').first().locator('.field').allInnerTexts()).join('');
  assert.ok(bytes.length >= 24 && capture.includes(Buffer.from(bytes, 'hex')), 'the bytes are those of the capture');
  assert.ok(await page.locator('.graph rect').count() >= await types.count());
  await page.screenshot({ path: 'discover.png', fullPage: true });

  const [download] = await Promise.all([page.waitForEvent('download'), page.getByLabel('for Wireshark').click()]);
  assert.equal(download.suggestedFilename(), 'tcp_502.lua');
  assert.match(readText(await download.path()), /Proto\(/);
  await page.setViewportSize({ width: 375, height: 760 });
  await assertAccessible(page);

  for (const name of fs.readdirSync(source('tests/captures')).filter(file => file.endsWith('.pcap'))) {
    await page.locator('#capture').setInputFiles(source(`tests/captures/${name}`));
    await page.getByText(`${name} has `).waitFor();
    await page.locator('.hex .field').first().waitFor();
  }
  await page.locator('#capture').setInputFiles({ name: '<b>notes', mimeType: 'text/plain', buffer: Buffer.from('no capture') });
  await page.getByText('<b>notes was not analysed: ').waitFor();
});

test('the page asks for a token where it needs one, and has buttons only for a token that may use them', async context => {
  const node = await startNode(context, 'http: {trust_loopback: false}');
  const token = node.troupe('token', 'viewer', 'anna');
  const limited = node.troupe('token', 'operator', 'ben', '--project', 'lab');
  await node.reload();
  const page = await newPage(context);
  await page.goto(node.url);
  for (const [secret, role, mayOrder] of [[token, 'viewer', false], [node.token(), 'admin', true], [limited, 'operator of some projects', false]]) {
    await page.getByLabel('Token').fill(secret);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: role }).click();
    await page.getByLabel('Reset grammar').waitFor({ state: 'attached' });
    assert.equal(await page.getByLabel('Reset grammar').isVisible(), mayOrder, role);
  }
});

test('the tab of pipelines points to the field for a token, and shows the pipelines once it has one', async context => {
  const node = await startNode(context);
  const page = await newPage(context);
  await page.goto(`${node.url}/#pipelines`);
  await page.locator('#pipelines-problem').getByText('it needs a token; enter one above').waitFor();
  await page.getByLabel('Token').fill(node.token());
  await page.keyboard.press('Enter');
  await page.getByText('This node runs no pipeline.').waitFor();
});

test('a page of a foreign origin can neither read nor change anything', async context => {
  const node = await startNode(context);
  const site = http.createServer((request, response) => response.setHeader('Content-Type', 'text/html').end('<body>')).listen(0, '127.0.0.1');
  await once(site, 'listening');
  context.after(() => site.close());
  const page = await newPage(context, {}, 'MAP foreign.test 127.0.0.1,');
  const attack = async ([base, stage]) => {
    await fetch(`${base}/v1/breakers/order?dependency=${stage}&order=force_open`, { method: 'POST', mode: 'no-cors' }).catch(String);
    const paths = ['/metrics', '/health', '/health/live', '/v1/tree', '/v1/cache/entries'];
    const results = await Promise.allSettled(paths.map(target => fetch(base + target)));
    return paths.filter((target, index) => results[index].value?.ok);
  };
  await page.goto(`http://foreign.test:${site.address().port}/`);
  const readAcrossOrigins = await page.evaluate(attack, [node.url, 'grammar']);
  // After DNS rebinding, the foreign name leads to the node, and the browser takes both for the same origin.
  await page.goto(`http://foreign.test:${node.port}/`);
  const readAfterRebinding = await page.evaluate(attack, ['', 'parser']);

  const switched = JSON.parse((await node.call('/v1/breakers')).text).breakers
    .filter(breaker => breaker.state !== 'closed').map(breaker => breaker.dependency);
  assert.deepEqual({ switched, readAcrossOrigins, readAfterRebinding }, { switched: [], readAcrossOrigins: [], readAfterRebinding: [] });
  assert.match((await node.call('/metrics')).text, /endpoint="order_breaker",status="403"} 2/, 'both orders have reached the node');
});
