// Chromium for a test of the page. A test that imports this is skipped where there is none.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { eventually, importPackage } from './running_node.mjs';

const { default: { chromium } } = await importPackage('playwright-core');
const { default: axe } = await importPackage('axe-core');

const executablePath = process.env.PATH.split(':').map(folder => path.join(folder, 'chromium')).find(fs.existsSync);
if (!executablePath) {
  console.log('skipped: there is no chromium in PATH');
  process.exit(77);
}

export async function newPage(context, options = {}, hostRules = '') {
  const browser = await chromium.launch(
    { executablePath, args: ['--no-proxy-server', `--host-resolver-rules=${hostRules} MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`] });
  const page = await browser.newPage({ viewport: { width: 1200, height: 800 }, ...options });
  page.setDefaultTimeout(60_000);
  const errors = [];
  page.on('pageerror', error => errors.push(error.message));
  page.on('console', message => /Content Security Policy/.test(message.text()) && errors.push(message.text()));
  page.on('dialog', dialog => dialog.accept());
  context.after(async () => {
    await browser.close();
    assert.deepEqual(errors, []);
  });
  return page;
}

// A refresh gives the links of a sorted list other targets, so none may come between the search and the click.
export const followLink = (list, text) => eventually(() => list.evaluate((parent, wanted) => {
  const link = [...parent.querySelectorAll('a')].find(each => each.textContent === wanted && each.checkVisibility());
  link?.click();
  return link !== undefined;
}, text));

/** Checks the rules of axe for screen readers, keyboards and contrast in both themes, and that the page fits its window. */
export async function assertAccessible(page) {
  await page.evaluate(axe.source);
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    const { violations } = await page.evaluate(() => window.axe.run());
    assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), []);
  }
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
}
