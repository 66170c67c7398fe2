// The tabs Findings and Insights in Chromium.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { importPackage, startNode } from './running_node.mjs';

const { default: { chromium } } = await importPackage('playwright-core');
const { default: axe } = await importPackage('axe-core');
const executablePath = process.env.PATH.split(':').map(folder => path.join(folder, 'chromium')).find(fs.existsSync);
const markup = '<img src="page/icon.svg"> & "ü" #1+1';

function importFindings(node, project, findings) {
  const file = path.join(node.home, 'findings.jsonl');
  fs.writeFileSync(file, findings.map(each => `${JSON.stringify(each)}\n`).join(''));
  node.troupe('findings', 'import', file, '--project', project);
}

async function assertReadable(page, picture) {
  await page.screenshot({ path: picture, fullPage: true });
  assert.equal(await page.locator('main img').count(), 0);
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() => window.axe.run());
  assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), []);
}

test('a keyboard judges the queue, which leads to a silence and to insights', { skip: !executablePath && 'there is no chromium in PATH' }, async context => {
  const node = await startNode(context);
  const browser = await chromium.launch({ executablePath, args: ['--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'] });
  context.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.setDefaultTimeout(60_000);
  const errors = [];
  page.on('pageerror', error => errors.push(error.message));
  const shows = text => page.getByText(text).locator('visible=true').first().waitFor();
  const viewer = node.troupe('token', 'viewer', 'vera');
  await node.reload();
  await page.goto(`${node.url}/#token=${viewer}`);
  await page.goto(`${node.url}/#findings`);
  await shows('There are no findings yet');

  importFindings(node, 'shop', [...Array(30).keys()].map(index => ({ rule: `rule_${index % 6}`, severity: 'high', summary: markup, location: `${index}.py` })));
  importFindings(node, 'plant', [1, 2, 3, 4].map(host => ({ timestamp: new Date().toISOString(), event_type: 'alert', src_ip: '192.0.2.9',
    dest_ip: `198.51.100.${host}`, alert: { gid: 1, signature_id: 7, signature: 'Inventory scan', severity: 3 } })));
  await page.keyboard.type('a');
  await shows('1 to 20 of 34');
  await page.keyboard.type('r');
  await shows('was not changed');
  await page.getByLabel('Token').fill(node.token());
  await page.keyboard.press('Enter');
  await shows('judge them again');
  await shows('Correct name');

  const choose = async (project, range) => {
    await page.locator('#findings-project').selectOption(project);
    await shows(range);
  };
  await choose('shop', '1 to 20 of 30');
  const ids = await page.locator('#findings-list > div').evaluateAll(rows => rows.slice(0, 6).map(row => row.id.replace('finding-', '')));
  await page.keyboard.type(`eModbus\nflength\nc${markup}\nwrjdnru`);
  await shows('your verdict was taken back');
  const stored = await Promise.all(ids.map(async id => JSON.parse((await node.call(`/v1/findings/${id}`, { token: node.token() })).text).feedback[0]));
  assert.deepEqual(stored.map(each => each?.verdict), ['wrong', 'right', undefined, 'duplicate', 'not_worth_it', undefined]);
  assert.deepEqual([stored[0].name, stored[0].field, stored[0].comment, stored[1].comment], ['Modbus', 'length', markup, '']);
  await page.keyboard.type('kkkkk');
  await shows(`field: length; ${markup}`);
  await assertReadable(page, 'findings.png');
  await page.keyboard.type('l');
  await shows('17 to 26 of 26');

  await choose('plant', '1 to 4 of 4');
  await page.keyboard.type('wwwa');
  await shows('would have hidden 4 findings');
  await shows('suppress gen_id 1, sig_id 7, track by_src, ip 192.0.2.9');
  assert.equal(new URL(page.url()).hash, '#findings?project=plant');
  await page.getByRole('link', { name: 'Insights' }).click();
  await page.getByRole('img', { name: 'right 0, wrong 3' }).waitFor();
  await page.locator('#insights-project').selectOption('');
  await page.getByRole('img', { name: 'right 1, wrong 4, duplicate 1, not worth it 1' }).waitFor();
  await assertReadable(page, 'insights.png');
  await page.goto(`${node.url}/#findings?id=${ids[2]}`);
  await shows('Only this finding.');
  await page.keyboard.type('d');
  await shows(`Finding ${ids[2]}: duplicate.`);
  assert.deepEqual(errors, []);
});
