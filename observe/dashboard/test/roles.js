// A node that teams, support and finance share. The page offers each token only what it may do, so no request is refused.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { startNode, Tab } from './harness.js';

const tokenOf = (name) => `${name}-0123456789abcdef0123456789abcdef`;

const tokens = [
  { name: 'shop', role: 'check', policies: ['shop-*', 'inline:shop-*'] },
  { name: 'finance', role: 'read' },
  { name: 'help-desk', role: 'support', policies: ['shop-*', 'inline:shop-*'] },
  { name: 'root', role: 'admin' },
].map((entry) => ({ ...entry, token: tokenOf(entry.name) }));

const planOf = (name) => ({
  name,
  key: ['attr:customer'],
  store_keys: true,
  limits: [{ name: 'rate', algorithm: 'sliding_log', rate: '2/h' }, { name: 'month', algorithm: 'quota', rate: '100/month' }],
});
const loginOf = (name) => ({ name, match: { path: '/login' }, key: ['ip', 'attr:user'], limits: [{ algorithm: 'sliding_log', rate: '1/h' }] });
const policies = [planOf('shop-plan'), loginOf('shop-login'), planOf('mail-plan'), loginOf('mail-login')];

export const roleTests = (browser) => describe('tokens with roles and scopes', { concurrency: 1 }, () => {
  let dataDir, node, tab, page;

  const actions = () => page.locator('main').getByRole('button', { name: /^(Reset|Override|Remove) / }).count();
  const views = () => page.getByRole('navigation').getByRole('link').allTextContents();

  async function signIn(name) {
    if (await tab.button('Sign out').count()) await tab.button('Sign out').click();
    await page.getByLabel('Token').fill(tokenOf(name));
    await page.keyboard.press('Enter');
    await tab.sees('.signed-in', `Signed in as ${name}`);
    await tab.view('Overview');
  }

  async function lookUp(key) {
    await tab.view('Keys');
    await page.getByLabel('Key or fingerprint').fill(key);
    await tab.button('Look up').click();
  }

  before(async () => {
    dataDir = mkdtempSync(join(tmpdir(), 'murmurate-'));
    node = await startNode({ http: { tokens }, policies, node: { data_dir: dataDir } }, tokenOf('root'));
    for (const [team, calls] of [['shop', 3], ['mail', 12]]) {
      const limit = { name: `${team}-export`, rate: '1/h', key: 'acme', request: { method: 'GET', path: '/', query: '', peer: '192.0.2.1', headers: [] } };
      for (let i = 0; i < calls; i++) {
        await node.api('/v1/check', { policy: `${team}-plan`, key: 'acme' });
        await node.api('/v1/admit', limit);
      }
      await node.api('/v1/overrides/set', { policy: `${team}-plan`, key: 'partner', unlimited: true });
    }
    tab = await Tab.open(browser, `${node.origin}/ui/`);
    page = tab.page;
    tab.expectFailure(/status of 401 /);
    await tab.load();
  });
  after(async () => {
    await Promise.all([page?.close(), node?.stop()]);
    rmSync(dataDir, { recursive: true });
  });
  afterEach(() => tab.assertClean());

  it("shows a team's check token its own traffic and counters, and no keys", async () => {
    await signIn('shop');
    await tab.sees('.signed-in', 'with the role check, for shop-*');
    await tab.sees('#denying-limits li', /shop-plan \/ rate\s*1/);
    assert.deepEqual(await views(), ['Overview', 'Policies', 'Keys', 'Cluster']);
    assert.doesNotMatch(await page.locator('main').textContent(), /mail/);

    await tab.view('Policies');
    await tab.sees('#try', 'This needs more rights');
    await tab.sees('.policy', 'shop-plan');
    assert.equal(await page.locator('.policy a').count(), 0);
    assert.doesNotMatch(await page.locator('main').textContent(), /mail/);

    await lookUp('acme');
    await tab.sees('#lookup .bars', '98 left');
    assert.equal(await actions(), 0);
    await tab.audit('role-check');
  });

  it('lets finance look up and export, and change nothing', async () => {
    await signIn('finance');
    await tab.sees('#most-denied tbody', 'mail-plan');
    assert.equal(await actions(), 0);
    await lookUp('partner');
    await tab.sees('.finding', /mail-plan.*Unlimited/);
    await tab.sees('#overrides li', 'partner');
    await tab.sees('#top tbody', 'shop-plan');
    assert.equal(await actions(), 0);
    await tab.audit('role-read');

    await tab.view('Usage');
    await tab.sees('#users tbody', 'acme');
    await tab.button('Download CSV').click();
    await tab.sees('.toast', 'Downloaded');
    await tab.view('Policies');
    await page.getByLabel('Attributes').fill('customer=new');
    await tab.button('Try request').click();
    await tab.sees('#try .notice', 'Would be admitted');
  });

  it("lets support help its team's customers, but not delete their usage", async () => {
    await signIn('help-desk');
    await tab.sees('#denying-limits li', /inline:shop-export\s*2/);
    await tab.sees('.tile', /Denied.*\b3 checks/);
    await tab.sees('#most-denied tbody', 'shop-plan');
    assert.doesNotMatch(await page.locator('main').textContent(), /mail/);

    await lookUp('acme');
    await tab.sees('.skipped', 'shop-login');
    await tab.sees('#overrides li', 'shop-plan');
    assert.doesNotMatch(await page.locator('main').textContent(), /mail/);
    await tab.button('Reset acme in shop-plan', page.locator('#lookup')).click();
    await tab.sees('dialog', 'Durable or billed usage stays.');
    assert.equal(await page.locator('dialog select').count(), 0);
    await tab.confirm('Reset key');
    await tab.sees('.finding', /shop-plan.*Admitted.*rate\s*2 left.*month\s*98 left/);

    await tab.button('Remove the override of partner in shop-plan').click();
    await tab.confirm('Remove override');
    await tab.sees('#overrides', 'No overrides');
    await tab.audit('role-support');
  });

  it('lets an administrator delete usage', async () => {
    await signIn('root');
    await lookUp('acme');
    await tab.button('Reset acme in mail-plan', page.locator('#lookup')).click();
    await page.locator('dialog select').selectOption('month');
    await tab.confirm('Reset key');
    await tab.sees('.toast', 'deleted 2 requests of month');
  });
});
