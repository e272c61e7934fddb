// The dashboard of murmurate demo: a real cluster with traffic, and no tokens.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { startDemo } from '../tools/programs.js';
import { eventually, Tab } from './harness.js';

export const demoTests = (browser) => describe('the demo', { concurrency: 1 }, () => {
  let demo, tab, page;

  before(async () => {
    demo = await startDemo();
    tab = await Tab.open(browser, demo.url);
    page = tab.page;
    await tab.load();
  });
  after(() => Promise.all([page?.close(), demo?.stop()]));
  afterEach(() => tab.assertClean());

  /** showsLive audits a view, and requires that a number in it is positive and changes by itself. */
  async function showsLive(name, selector) {
    const number = async () => parseFloat((await page.locator(selector).first().innerText()).replace(/[^\d.]/g, ''));
    await eventually(`a number in ${selector}`, async () => (await number()) > 0);
    const first = await number();
    await tab.audit(name);
    await eventually(`${selector} to change`, async () => (await number()) !== first);
  }

  it('shows who is denied, by what and since when in the overview', async () => {
    await tab.sees('.tile', '3 of 3');
    await tab.sees('#denying-limits li', /\d/);
    const periods = await page.locator('.tile dd:last-child').allTextContents();
    assert.match(periods[0], /^In the last \d+ (s|min)/);
    assert.deepEqual(periods, [...Array(3).fill(periods[0]), 'Now']);
    await tab.sees('#most-denied tbody tr', /\d\d:\d\d:\d\d\s*ongoing/);
    await page.getByRole('img', { name: /^Checks per second\. Admitted: now [1-9].*Denied: now [1-9]/ }).waitFor();
    await page.getByRole('img', { name: /^Time to decide a check\. p99: now [\d.]+ [µm]s/ }).waitFor();
    await showsLive('overview', '#most-denied tbody .number');

    await page.locator('#traffic summary').click();
    await tab.sees('#traffic td', /[1-9][\d.]*\/s/);
  });

  it('shows the use of policies', async () => {
    await tab.view('Policies');
    await tab.sees('.policy', /Would deny/);
    await page.getByLabel('Path or URL').fill('/search');
    await tab.button('Try request').click();
    await tab.sees('.matches li', /default\s*Needs a key/);
    await page.getByLabel('Path or URL').fill('/api/orders');
    await page.getByLabel('Headers').fill('X-Api-Key: unused');
    await tab.button('Try request').click();
    await tab.sees('.matches .bars', '100 left');
    await showsLive('policies', '.figures dd');
  });

  it('shows top keys', async () => {
    await tab.view('Keys');
    await page.getByRole('radio', { name: 'Busiest' }).check();
    await tab.sees('#top thead', 'Checks');
    await page.locator('#top tbody .link').first().click();
    await tab.sees('#lookup .bars', 'left');
    await showsLive('keys', '#top tbody .number');
  });

  it("shows customers' spending", async () => {
    await tab.view('Usage');
    // The current period may have only just begun.
    await page.getByRole('combobox', { name: 'Period' }).selectOption('all');
    await tab.button('acme').first().click();
    await page.getByRole('img', { name: /^Usage in \d+ periods?, at most [\d.]+ USD of 5\.00 USD/ }).waitFor();
  });

  it('shows the members', async () => {
    await tab.view('Cluster');
    await tab.sees('#events li', /demo-\d/);
    assert.equal(await page.locator('#members tbody tr').count(), 3);
    await showsLive('cluster', '#members [data-label=Uptime]');
  });

  it('shows a killed node within 3 s, and again when it has restarted', async (t) => {
    const kill = page.getByRole('button', { name: /^Kill / }).last();
    const name = (await kill.getAttribute('aria-label')).slice('Kill '.length);
    const row = page.locator('#members tbody tr', { has: page.getByText(name, { exact: true }) });
    // The page takes the time, from the click to the change in its table.
    const millis = await kill.evaluate((button, name) => new Promise((resolve) => {
      const members = document.getElementById('members');
      const down = () => [...members.querySelectorAll('tbody tr')].some((row) =>
        row.querySelector('bdi').textContent === name && row.querySelector('[data-label=State]').textContent === 'Down');
      const began = performance.now();
      new MutationObserver(() => down() && resolve(performance.now() - began))
        .observe(members, { subtree: true, childList: true, characterData: true });
      setTimeout(() => resolve(Infinity), 30_000);
      button.click();
    }), name);
    t.diagnostic(`the killed node showed as down after ${Math.round(millis)} ms`);
    assert.ok(millis < 3000, `the killed node took ${millis} ms to show`);
    await tab.sees('.status', 'Degraded');
    await tab.sees('#events', `${name} is down`);
    await row.getByText(/[\d.]+% served by demo-\d/).nth(1).waitFor();
    await row.getByText('without a reported takeover').waitFor({ state: 'detached' });
    await tab.sees('#members tbody tr:last-child', /and [\d.]+% taken over/);
    await tab.audit('cluster-degraded');
    await tab.view('Overview');
    await tab.sees('.problems', `${name} is down`);

    await tab.view('Cluster');
    await tab.button(`Restart ${name}`).click();
    await row.getByText('Active').waitFor();
    await tab.button(`Kill ${name}`).waitFor();
  });

  it('remembers a theme, and follows the system again when toggled back', async () => {
    const background = () => page.evaluate(() => getComputedStyle(document.documentElement).backgroundColor);
    const light = await background();
    await tab.button('Switch to the dark theme').click();
    await page.reload();
    await tab.button('Switch to the light theme').waitFor();
    assert.notEqual(await background(), light);
    await tab.button('Switch to the light theme').click();
    assert.equal(await background(), light);
    assert.equal(await page.evaluate(() => localStorage.length), 0);
  });
});
