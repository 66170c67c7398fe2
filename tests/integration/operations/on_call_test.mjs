// An incident on three real nodes, as the person on call sees it in Chromium. docs/images/services.png is a screenshot
// that this test leaves in its working directory.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { assertAccessible, followLink, newPage } from './browser_page.mjs';
import { eventually, readText, source, startMember, startNode, temporaryFolder } from './running_node.mjs';

async function startShops(context) {
  const folder = temporaryFolder();
  const shop = path.join(folder, 'shop');
  fs.writeFileSync(shop, `#!/bin/sh\nSHOP_CANARY=1 SHOP_ON_CALL=1 exec '${process.env.TROUPE_TRACED_SHOP}' "$@"\n`, { mode: 0o700 });
  // The charts hold 360 steps, which must outlast the test on a busy machine.
  const settings = { store: { file: path.join(folder, 'store.sqlite'), timeout: '30s' }, anomalies: { step: '1s' }, alerts: { interval: '200ms' } };
  const start = (name, service, join) => startMember(context, name, { join }, { ...settings, shop: { service } }, shop);
  const first = await start('node-1', 'checkout');
  const nodes = [first, await start('node-2', 'stock', first.address), await start('node-3', 'ledger', first.address)];
  for (const node of nodes) await node.sees('up up up');
  return nodes;
}

const fetched = async (node, target) => JSON.parse((await node.call(target, { token: node.token() })).text);

test('a bad canary on three nodes', async context => {
  const [front, stock, ledger] = await startShops(context);
  const buy = item => front.call('/v1/services/checkout',
    { method: 'POST', body: `"${item}"`, token: front.token(), headers: { 'Content-Type': 'application/json' } });
  const load = () => Promise.all(Array.from({ length: 8 }, () => buy('tea')));
  const phase = async () => (await fetched(stock, '/v1/rollouts?service=stock')).services[0].rollout.phase;
  const startCanary = (...options) => stock.troupe('rollout', 'start', 'stock', '3.0', ...options, '--node', stock.url);
  await eventually(async () => (await buy('tea')).status === 200);
  const page = await newPage(context);
  const shows = text => page.getByText(text).locator('visible=true').first().waitFor();
  await page.goto(`${stock.url}/#token=${stock.token()}`);
  await eventually(async () => await load() && (await fetched(stock, '/v1/past?service=stock')).services
    .some(({ points }) => points?.rate.filter(Boolean).length >= 4));
  await buy('fragile');
  startCanary('--steps', '50,100');
  await eventually(async () => await load() && await phase() === 'rolled_back');
  await page.locator('#problems').getByRole('link', { name: /^trace / }).waitFor();
  await page.screenshot({ path: 'on-call-status.png' });

  await context.test('the first view leads to a trace of it in three clicks, and the address shows it again', async () => {
    await followLink(page.locator('#problems'), 'rollback of stock');
    await page.getByRole('link', { name: 'Cause and traces' }).click();
    await page.locator('#traces-list button').first().click();
    const failedVersion = page.locator('#traces-waterfall tr:has(.failed)').getByText('version 3.0');
    await failedVersion.waitFor();
    await page.reload();
    await failedVersion.waitFor();
    await page.locator('#traces-cause').getByText(/stock.*3\.0/).first().waitFor();
    await page.screenshot({ path: 'on-call-traces.png', fullPage: true });
    await assertAccessible(page);
  });

  await context.test('an operator sees the exception of another member in its trace, and a viewer finds it in no route', async () => {
    const id = (await buy('poison')).headers.get('traceparent').split('-')[1];
    const viewer = front.troupe('token', 'viewer', 'vera');
    await front.reload();
    const view = await newPage(context);
    await view.goto(`${front.url}/#token=${front.token()}`);
    await view.goto(`${front.url}/#traces?id=${id}`);
    const exceptions = view.locator('#traces-exceptions');
    await exceptions.getByText('the secret shelf broke').first().waitFor();
    assert.match(await exceptions.innerText(), /stock on node-2, attempt 1\s+the secret shelf broke/);
    assert.match(front.troupe('trace', 'show', id, '--node', front.url), /^stock on node-2, attempt 1:\n {2}the secret shelf broke$/m);
    await view.getByRole('button', { name: 'admin' }).click();
    await view.getByLabel('Token').fill(viewer);
    await view.keyboard.press('Enter');
    await exceptions.getByText('only with the token of an operator').waitFor();
    assert.doesNotMatch(await view.content(), /secret/);
    for (const target of [`/show?id=${id}`, `/why?id=${id}`, `/export?id=${id}`, '/export', '/why', '/latency', '/map', '?failed=true']) {
      const { status, text } = await front.call(`/v1/traces${target}`, { token: viewer });
      assert.equal(status, 200, target);
      assert.doesNotMatch(text, /secret|troupe\.failure/, target);
    }
  });

  await context.test('an exception leaves the page with an unknown token, and when the operator signs out', async () => {
    const id = (await buy('poison')).headers.get('traceparent').split('-')[1];
    const view = await newPage(context);
    const enterUnknownToken = async () => {
      await view.getByRole('button', { name: 'admin' }).click();
      await view.getByLabel('Token').fill('unknown');
      await view.keyboard.press('Enter');
    };
    const signOut = () => view.getByRole('button', { name: 'Sign out' }).click();
    for (const [leave, caller] of [[enterUnknownToken, 'Unknown token'], [signOut, 'Sign in']]) {
      await view.goto(`${front.url}/#token=${front.token()}`);
      await view.getByRole('button', { name: 'admin' }).waitFor();
      await view.goto(`${front.url}/#traces?id=${id}`);
      await view.locator('#traces-exceptions').getByText('the secret shelf broke').first().waitFor();
      await Promise.all([view.waitForEvent('load'), leave()]);
      await view.getByRole('button', { name: caller }).waitFor();
      assert.doesNotMatch(await view.content(), /secret/);
    }
  });

  await context.test('traces are searched, and a wrong search or a lost trace says why', async () => {
    const search = async (label, value, expected) => {
      await page.getByRole('search').getByLabel(label).fill(value);
      await page.keyboard.press('Enter');
      await shows(expected);
    };
    await search('Trace id', 'f'.repeat(32), 'there is no trace');
    await search('Slower than', 'soon', 'slower_than: expected a time');
    await search('Slower than', '1h', '0 of 0');
  });

  await context.test('on another member, the alert leads to the past of its service, and is silenced', async () => {
    await page.goto(`${front.url}/#token=${front.token()}`);
    await followLink(page.locator('#problems'), 'rollback of stock');
    await page.getByRole('link', { name: 'Service', exact: true }).click();
    await page.getByRole('img', { name: /^Errors: at most [1-9]/ }).waitFor();
    await page.getByRole('img', { name: /^Resident memory: at most [1-9]/ }).waitFor();
    // Any one refresh may lack a member, which has 2 s to answer.
    const textOf = (id, pattern) => eventually(async () => (await page.locator(id).innerText()).match(pattern)?.input);
    assert.doesNotMatch(await textOf('#past-marks', /rollout of stock to 3.0: rolled_back[^]*restart of services\/stock.* on node-2/), /secret/);
    await textOf('#past-members', /node-1\s+–.* MiB\s+node-2\s+[\d.]+\/s.* MiB\s+node-3\s+–.* MiB/);
    await page.screenshot({ path: 'services.png', fullPage: true });
    await page.goBack();
    await page.getByRole('button', { name: 'Silence rollback' }).click();
    await shows('muted by');
    await page.screenshot({ path: 'on-call-alerts.png', fullPage: true });
    await assertAccessible(page);
    await eventually(async () => (await fetched(ledger, '/v1/alerts')).silences.length > 0);
    assert.deepEqual((await fetched(ledger, '/v1/alerts')).silences.map(({ labels }) => labels), [{ event: 'rollback', service: 'stock', version: '3.0' }]);
    await page.getByRole('button', { name: 'End the silence of rollback' }).click();
    await shows('Nothing is silenced.');
  });

  await context.test('an operator aborts and promotes, and a viewer has no button for it', async () => {
    const viewer = stock.troupe('token', 'viewer', 'anna');
    await stock.reload();
    startCanary('--share', '1', '--hold');
    await page.goto(`${stock.url}/#token=${viewer}`);
    await page.getByRole('link', { name: 'Rollouts' }).click();
    await shows('An operator can promote or abort it.');
    await page.getByRole('button', { name: 'viewer' }).click();
    assert.equal(await page.getByRole('button', { name: /Abort|Promote/ }).count(), 0);
    await page.screenshot({ path: 'on-call-rollouts.png' });
    await page.getByLabel('Token').fill(stock.token());
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Abort' }).click();
    await page.getByRole('button', { name: 'Abort' }).waitFor({ state: 'detached' });
    assert.equal(await phase(), 'rolled_back');
    startCanary('--share', '1', '--hold');
    await eventually(async () => await phase() === 'running');
    await page.getByRole('button', { name: 'Promote 3.0' }).click();
    await eventually(async () => await phase() === 'promoted');
  });

  await context.test('the header names a lost member, and a node that hangs leaves no view looking fresh', async () => {
    ledger.child.kill('SIGKILL');
    await page.getByRole('link', { name: 'Services', exact: true }).click();
    await page.locator('#node-state').getByText('node-3 is').waitFor();
    await page.locator('#past-problem').getByText('Not included: node-3').waitFor();
    await followLink(page.locator('#past-services'), 'checkout');
    await page.getByRole('heading', { name: 'checkout runs on node-1' }).waitFor();
    await page.getByRole('img', { name: /^Requests: at most [1-9]/ }).waitFor();
    stock.child.kill('SIGSTOP');
    await page.locator('#node-state').getByText('unknown').waitFor();
    await page.locator('#past-view.stale #past-problem').getByText('the node does not answer').waitFor();
    await assertAccessible(page); // On a busy machine, the checks above may meet a stale view too.
  });
});

test('the longest mailboxes are shown to operators, with the names of keys as text', async context => {
  const node = await startMember(context, 'node-1', {}, { shop: { service: 'carts' } }, process.env.TROUPE_TRACED_SHOP);
  const page = await newPage(context);
  await page.goto(`${node.url}/#actors`);
  await page.getByText('this view needs the token of an operator').waitFor();
  await page.getByLabel('Token').fill(node.token());
  await page.keyboard.press('Enter');
  const list = page.locator('#actors-list');
  await eventually(async () => /ann@example.org\s+named key\s+running\s+1,200\s.*!\S+\s+spawned actor\s+running\s+300\s.*<img src.*named key\s+running\s+40/s
    .test(await list.innerText()));
  assert.equal(await page.locator('main img').count(), 0);
  await page.screenshot({ path: 'actors.png' });
  await assertAccessible(page);
  await page.setViewportSize({ width: 375, height: 760 });
  await assertAccessible(page);
  const printed = node.troupe('actors', '--node', node.url);
  assert.match(printed, /1200 +key +running +services\/carts +ann@example.org\n +300 +spawned .*\n +40 .*icon.svg">\\x1b\[2J\n/);
  for (const target of ['/metrics', '/health?deep', '/v1/tree', '/v1/workers']) assert.doesNotMatch((await node.call(target)).text, /ann@/);
});

test('a handler in Python that raises is found by its workers, its trace and the log, also if callers get no exception', async context => {
  const model = path.join(temporaryFolder(), 'model.py');
  fs.writeFileSync(model, `import os
WEIGHTS = b'1' * (200 << 20)


def predict(name):
    if name == 'abort':
        os.abort()
    if name != 'ann':
        raise ValueError(f'no secret score for {name}\\x1b[2J')
    return 1
`);
  const node = await startNode(context, JSON.stringify({ serving: { services: { model: { code: `${model}:predict` } } } }));
  const predict = name => node.call('/v1/services/model',
    { method: 'POST', body: JSON.stringify(name), token: node.token(), headers: { 'Content-Type': 'application/json' } });
  await eventually(async () => (await predict('ann')).status === 200);
  await predict('abort');
  await eventually(async () => (await predict('ann')).status === 200);
  const failed = await predict('<img src="page/icon.svg">');
  const id = failed.headers.get('traceparent').split('-')[1];
  assert.doesNotMatch(failed.text, /secret/);
  const exception = /model\.py", line 9, in predict[^]*ValueError: no secret score for <img src="page\/icon.svg">/;
  const page = await newPage(context);
  const look = async (locator, pattern, picture) => {
    await eventually(async () => pattern.test(await page.locator(locator).innerText()));
    assert.equal(await page.locator('main img').count(), 0);
    await page.screenshot({ path: picture, fullPage: true });
    await assertAccessible(page);
  };

  await page.goto(`${node.url}/#token=${node.token()}`);
  await page.getByRole('link', { name: 'Workers' }).click();
  await look('#workers-list tbody tr:first-child', /^model\s+1\.0\s+(\d+) of \1\s.*\s[1-9]\d*\s+[1-9]\d*\s+[\d,]{3,} MiB\s+[\d.]+$/s, 'workers.png');
  await page.locator('#workers-list tbody tr:first-child a').click();
  await page.locator('#traces-list button').first().click();
  await look('#traces-exceptions', exception, 'exception.png');
  await page.getByRole('link', { name: 'Warnings of this trace' }).click();
  await look('#log-list', exception, 'log-of-trace.png');
  assert.doesNotMatch(await page.locator('#log-list').innerText(), /SIGABRT/);
  await page.getByRole('link', { name: 'All traces' }).click();
  await look('#log-list', /SIGABRT/, 'log.png');
  await page.setViewportSize({ width: 375, height: 760 });
  await assertAccessible(page);

  const troupe = (...args) => node.troupe(...args, '--node', node.url);
  assert.match(troupe('workers'), /^model +1\.0 .* \d{3,} MiB +[\d.]+ s$/m);
  for (const printed of [troupe('trace', 'show', id), troupe('log', '--trace', id)]) {
    assert.match(printed, exception);
    assert.ok(!printed.includes('\x1b'));
  }
  assert.doesNotMatch(troupe('trace', 'export'), /secret/);

  const ofZoe = (await predict('zoe')).headers.get('traceparent').split('-')[1];
  const shown = () => [troupe('trace', 'show', ofZoe), troupe('log')];
  for (const printed of shown()) assert.match(printed, /score for zoe/);
  troupe('privacy', 'erase', 'zoe');
  for (const printed of shown()) assert.doesNotMatch(printed, /zoe/);
  assert.match(troupe('log'), exception, 'the lines of others stay');
});

test('the figures of members add up, whatever their clocks, and those that have ended count no longer', async () => {
  const { courseOf, pastsOf, servicesOf } = await import(
    `data:text/javascript,${encodeURIComponent(readText(source('runtime/modules/anomalies/page/cluster_past.js')))}`);
  const pastOf = (now, times, latest) => ({ now, step_seconds: 10, times, marks: [], anomalies: [], services: [{ name: 'tea', latest, highest: latest,
    points: Object.fromEntries(Object.entries(latest).map(([figure, value]) => [figure, times.map(() => value)])) }] });
  const own = pastOf(1035, [1010, 1020, 1030], { rate: 30, errors: 0, mean_seconds: 1, p99_seconds: 2, queue: null });
  const other = { rate: 10, errors: 1, mean_seconds: 5, p99_seconds: 9, queue: 4 };
  const { pasts, missing } = pastsOf({ ...own, node: 'a', members: [
    { name: 'ahead', past: pastOf(5035, [5025, 5035], other) }, { name: 'stalled', past: pastOf(1035, [989, 999], other) },
    { name: 'new', past: pastOf(1035, [], other) }, { name: 'lost', problem: 'it is down' }] });
  assert.deepEqual(missing.map(({ name }) => name), ['new', 'lost']);
  assert.deepEqual(servicesOf(pasts)[0].latest, { rate: 40, errors: 0.25, mean_seconds: 2, p99_seconds: 9, queue: 4 });
  const { times, points } = courseOf('tea', pasts);
  assert.deepEqual([times, points.rate], [[989, 999, 1010, 1020, 1025, 1030, 1035], [10, 10, 30, 30, 40, 40, 40]]);
});

// The node's responses are replaced, since no service of a test program can have such a name.
test('200 services with markup in their names fit a narrow window', async context => {
  const node = await startNode(context);
  const page = await newPage(context, { viewport: { width: 375, height: 760 } });
  const nameOf = index => `<img src="page/icon.svg"> & ?#=${'x'.repeat(60)} ${index}`;
  const times = Array.from({ length: 360 }, (_, index) => 1e9 + 10 * index);
  await page.route('**/v1/past?*', route => {
    const chosen = new URL(route.request().url()).searchParams.get('service');
    const services = Array.from({ length: 200 }, (_, index) => {
      const latest = { rate: index, errors: index === 77 ? 0.5 : 0, mean_seconds: 0.01, p99_seconds: null, queue: 0 };
      const points = Object.fromEntries(Object.entries(latest).map(([key, value]) => [key, times.map(() => value)]));
      return { name: nameOf(index), latest, highest: latest, points: nameOf(index) === chosen ? points : undefined };
    });
    const marks = [{ time: times[99], kind: 'rollout', subject: nameOf(77), text: nameOf(77) }];
    const anomalies = [{ open: false, since: times[100], until: times[200], service: nameOf(77), text: nameOf(77) }];
    const past = { now: times.at(-1), step_seconds: 10, times, cores: times.map(() => 1), memory_bytes: times.map(() => null),
      services, marks, anomalies, omitted_services: 0 };
    const members = [{ name: nameOf('b'), past: { ...past, anomalies: [] } }, { name: nameOf('c'), problem: nameOf('c') }];
    return route.fulfill({ json: { ...past, node: nameOf('a'), members } });
  });
  await page.route('**/v1/cluster/keys', route => route.fulfill({ json: { keys: [
    { service: nameOf(1), key: '<img src="page/icon.svg">', failures: 9, last_error: 'crashed', waiting: 0, busy_ms: 1500 }] } }));
  const alerts = Array.from({ length: 200 }, (_, index) => ({ state: 'firing', severity: index === 77 ? 'error' : 'warning', rule: 'slow',
    labels: { service: `services/${nameOf(index)}` }, summary: nameOf(index), detail: '', muted_by: '' }));
  await page.route('**/v1/alerts', route => route.fulfill({ json: { alerts } }));
  await page.goto(`${node.url}/#token=${node.token()}`);
  await page.locator('#node-state').getByText(`slow of ${nameOf(77)}, and 199 more`).waitFor();
  assert.equal(await page.locator('#problems a:visible').count(), 12);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));

  await page.goto(`${node.url}/#past`);
  await page.locator('#past-keys').getByText('1.5 s').waitFor();
  await page.getByRole('heading', { name: nameOf(77) }).first().waitFor();
  assert.equal(await page.locator('#past-charts .anomaly, #past-charts .rollout').count(), 8);
  await page.screenshot({ path: 'on-call-narrow.png', fullPage: true });
  await page.getByLabel('Name', { exact: true }).fill('x 199');
  await page.locator('#past-services').getByRole('link', { name: nameOf(77) }).waitFor({ state: 'detached' });
  await page.locator('#past-services').getByRole('link', { name: nameOf(199) }).click();
  await page.getByRole('img', { name: 'Requests: at most 398/s' }).waitFor();
  assert.equal(await page.locator('main img').count() + await page.locator('#node-state img').count(), 0);
  await assertAccessible(page);
});
