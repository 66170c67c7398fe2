// `troupe demo` of an installed copy, with Chromium on the address that it prints. It leaves a picture of each tab in its
// working directory, and the README's demo.png. `./dev check demo` has the runs in which something goes wrong.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import test from 'node:test';
import { followLink, newPage } from './browser_page.mjs';
import { eventually, program, startProcess, temporaryFolder } from './running_node.mjs';

test('the demo passes, its page leads to the bad canary in three clicks, and Ctrl-C leaves nothing', async context => {
  const folder = temporaryFolder();
  const demo = startProcess(context, program, ['demo', '--keep'], { env: { TMPDIR: folder }, cwd: '/' });
  const says = pattern => eventually(() => {
    assert.equal(demo.exitCode, null, demo.output);
    return demo.output.match(pattern);
  });
  const [address] = await says(/http:\S+(?=\n)/);
  await says(/as a canary/);
  const page = await newPage(context);
  await page.goto(address);
  await followLink(page.locator('#problems'), 'rollback of pricing');
  await page.getByRole('link', { name: 'Cause and traces' }).click();
  await page.locator('#traces-list button').first().click();
  await page.locator('#traces-waterfall tr:has(.failed)').getByText('version 2.0').waitFor();
  await page.locator('#traces-map .cause').first().waitFor();
  await page.evaluate(() => scrollTo(0, 0));
  await page.screenshot({ path: 'demo.png' });
  assert.match(await page.locator('#traces-waterfall').innerText(), /500, on n1/);
  assert.equal((await page.locator('#traces-cause').innerText()).match(/pricing on n1, version 2\.0/g).length, 1);

  await says(/run on until Ctrl-C/);
  for (const tab of await page.getByRole('navigation').getByRole('link').all()) {
    await tab.click();
    await page.waitForResponse('**/health');
    await page.screenshot({ path: `demo-${(await tab.innerText()).toLowerCase()}.png`, fullPage: true });
  }
  const shownAt = async (view, id, pattern) => {
    await page.goto(new URL(view, address).href);
    await eventually(async () => pattern.test(await page.locator(id).innerText()));
    return page.locator('main').innerText();
  };
  await shownAt('#status', '#problems', /restart_after_crash of n2/);
  await shownAt('#status', '#queues', /services\/pricing(\s+\d+){3}\s+[1-9]/);
  await shownAt('#status', '#tree', /worker-\d\s*\d restart/);
  assert.doesNotMatch(await shownAt('#past?service=checkout', '#past-marks', /rollout of pricing[^]*\sstart start of the node/), /^traces\s/m);
  assert.doesNotMatch(await shownAt('#alerts', '#alerts-sections', /see rollout history/), /`/);
  demo.kill('SIGINT');
  assert.deepEqual(await demo.ended, [0, null], demo.output);
  console.log(demo.output);
  for (const line of [/made [1-9] restarts for [1-9] crashes/, /saw.* n2 /, /saw.* n3 /, /made [1-9] restarts for 3 faults/,
    /rolled back after/, /^PASS /m]) {
    assert.match(demo.output, line);
  }
  assert.deepEqual(fs.readdirSync(folder), []);
  await assert.rejects(fetch(address));
});
