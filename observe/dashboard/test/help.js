// Helping a customer must not harm that customer.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { eventually, startNode, Tab } from './harness.js';

const address = '203.0.113.9';
const hourly = (count, name) => ({ name, algorithm: 'sliding_log', rate: `${count}/h` });
const month = (count) => ({ name: 'month', algorithm: 'quota', rate: `${count}/month` });

const policies = [
  {
    name: 'plan',
    key: ['attr:customer'],
    store_keys: true,
    limits: [month(5)],
    tiers: { by: 'attr:plan', sets: [{ name: 'free', limits: [month(10)] }, { name: 'pro', limits: [month(50)] }] },
  },
  { name: 'overage', key: ['attr:customer'], store_keys: true, limits: [{ ...month(10), soft: true }] },
  {
    name: 'api',
    key: ['attr:customer'],
    limits: [hourly(10, 'hour'), hourly(100, 'spare')],
    overrides: [{ key: 'partner', limits: [hourly(50, 'hour')] }, { key: 'abuser', blocked: true }],
  },
  {
    name: 'bucket',
    key: ['ip'],
    limits: [{ algorithm: 'token_bucket', rate: '120/day', burst: 50 }],
    overrides: [{ key: '192.0.2.7', limits: [{ algorithm: 'token_bucket', rate: '1000/day', burst: 50 }] }],
  },
  { name: 'login', key: ['ip', 'lower(attr:user)'], cooldown: { for: '1h' }, limits: [hourly(1)] },
];

export const helpTests = (browser) => describe('help that does no harm', { concurrency: 1 }, () => {
  let dataDir, node, tab, page;

  const check = (policy, attributes, cost) => node.api('/v1/check', { policy, attributes, cost });
  const peek = (policy, attributes) => node.api('/v1/peek', { policy, attributes });

  async function lookUp(key, policy = '') {
    await page.locator('#lookup [name=policy]').selectOption(policy);
    await page.getByLabel('Key or fingerprint').fill(key);
    await tab.button('Look up').click();
    await tab.sees('#lookup h3', key.trim());
  }

  /** fillOverride opens the dialog for the key that was looked up, and enters values by the names of their inputs. */
  async function fillOverride(values) {
    await page.locator('#lookup').getByRole('button', { name: /^Override / }).click();
    for (const [name, value] of Object.entries(values)) await page.locator(`dialog [name="${name}"]`).fill(value);
  }

  async function setDespiteWarning(warning) {
    await tab.button('Set override').click();
    await tab.sees('dialog [role=alert]', warning);
    await tab.confirm('Close');
  }

  before(async () => {
    dataDir = mkdtempSync(join(tmpdir(), 'murmurate-'));
    node = await startNode({ policies, node: { data_dir: dataDir } });
    tab = await Tab.open(browser, `${node.origin}/ui/`);
    page = tab.page;
    await tab.load();
    await tab.view('Keys');
  });
  after(async () => {
    await Promise.all([page?.close(), node?.stop()]);
    rmSync(dataDir, { recursive: true });
  });
  afterEach(() => tab.assertClean());

  it('lays an override that expires over a configured one', async () => {
    await lookUp('partner', 'api');
    await fillOverride({ 'rate spare': '200/h' });
    await tab.confirm('Set override');
    assert.deepEqual((await peek('api', { customer: 'partner' })).limits.map((limit) => limit.limit), [50, 200]);

    await lookUp('abuser', 'api');
    await fillOverride({ 'rate spare': '200/h' });
    await setDespiteWarning(/block/);
    assert.equal((await check('api', { customer: 'abuser' })).allowed, false);
  });

  it('keeps an earlier layer, and removes only the newest', async () => {
    await lookUp('partner', 'api');
    await fillOverride({});
    await page.getByRole('radio', { name: 'Blocked' }).check();
    await tab.confirm('Block key');
    await tab.sees('.finding .facts', /On top\s*Blocked.*On top\s*spare: 200\/h.*Beneath a newer one/);
    await tab.audit('layers');
    await tab.button('Remove the top override of partner in api', page.locator('#lookup')).click();
    await tab.confirm('Remove override');
    assert.deepEqual((await peek('api', { customer: 'partner' })).limits.map((limit) => limit.limit), [50, 200]);
  });

  it('changes only the burst', async () => {
    await lookUp('192.0.2.7', 'bucket');
    await fillOverride({ 'burst bucket': '80' });
    await tab.confirm('Set override');
    await tab.sees('.finding', /On top\s*burst 80.*80 of 80 left/);
    assert.equal((await peek('bucket', { ip: '192.0.2.7' })).limit, 1000);
  });

  it('judges a key in the tier of its last denial, and raises its limit in any tier', async () => {
    const acme = (plan, cost) => check('plan', { customer: 'acme', plan }, cost);
    assert.deepEqual([(await acme('free', 10)).allowed, (await acme('free')).allowed], [true, false]);
    await lookUp('acme', 'plan');
    await tab.sees('.finding .facts', /Tier\s*free as in the last denied call\s*Next check\s*Denied/);

    await fillOverride({ 'rate month': '+1' });
    await tab.confirm('Set override');
    await tab.sees('.finding .facts', /On top\s*month: \+1.*Admitted/);
    await eventually('the raise', async () => (await acme('free')).allowed);
    const { allowed, limit } = await acme('pro');
    assert.deepEqual([allowed, limit], [true, 51]);
  });

  it('adds a raise once, although its answer was lost', async () => {
    tab.expectFailure(/net::ERR_/);
    await page.route('**/overrides/set', async (route) => (await route.fetch(), route.abort()), { times: 1 });
    await fillOverride({ 'rate month': '+100' });
    await tab.button('Set override').click();
    await tab.sees('dialog [role=alert]', 'may still have received');
    await tab.confirm('Set override');
    assert.equal((await peek('plan', { customer: 'acme', plan: 'pro' })).limit, 151);
  });

  it('lists the keys of overrides under store_keys', async () => {
    await node.api('/v1/overrides/set', { policy: 'plan', key: 'globex', blocked: true });
    await page.reload(); // it forgets the keys that it has seen
    await tab.sees('#overrides li', /globex.*Blocked in plan/);
    await tab.sees('#overrides li', /fp:.* in api/);
  });

  it('shows what is left of a bucket, for an address that was pasted with a space', async () => {
    await check('bucket', { ip: address }, 5);
    await lookUp(`${address} `);
    await tab.sees('.finding', /^bucket.*45 of 50 left/);
    await tab.button(`Reset ${address} in bucket`, page.locator('#lookup')).click();
    await tab.confirm('Reset key');
    assert.equal((await peek('bucket', { ip: address })).remaining, 50);
  });

  it('names a policy that an address cannot search, finds the ban in it, and says what ends that', async () => {
    const login = async () => (await check('login', { ip: address, user: 'Ana' })).allowed;
    assert.deepEqual([await login(), await login()], [true, false]);
    await lookUp(address);
    await page.locator('.skipped summary', { hasText: /login needs ip lower\(attr:user\)/ }).click();
    await page.getByLabel('lower(attr:user)').fill('ANA');
    await tab.audit('skipped');
    await tab.button('Search login').click();
    await tab.sees('.finding', /^login.*Denied.*A reset ends that/);

    await fillOverride({ 'rate login': '+5' });
    await setDespiteWarning(/ban.*reset/i);
    assert.equal(await login(), false);
    await page.locator('#lookup').getByRole('button', { name: /^Reset / }).click();
    await tab.confirm('Reset key');
    await eventually('the end of the ban', login);
  });

  it('shows the same excess after a short raise, apart from a later call, and the tier of the last call', async () => {
    const customers = ['early', 'late'];
    for (const customer of customers) {
      await check('overage', { customer }, 49);
      await lookUp(customer, 'overage');
      await fillOverride({ 'rate month': '+100' });
      await tab.confirm('Set override');
      await check('overage', { customer });
      await page.locator('#lookup').getByRole('button', { name: /^Remove / }).click();
      await tab.confirm('Remove override');
    }
    await check('overage', { customer: 'late' });

    await tab.view('Usage');
    await tab.sees('#users tbody tr', /acme\s*Tier pro\s*12/);
    await page.getByLabel('Policy').selectOption('overage');
    await tab.sees('#users tbody tr', /early.*39 over/);
    await tab.sees('#users tbody tr', /late.*40 over/);
  });

  it('counts each denied check under one limit, also while they arrive', async () => {
    const request = { method: 'GET', path: '/', query: '', peer: address, headers: [] };
    const deny = () => Promise.all([
      check('api', { customer: 'abuser' }),
      check('api', { customer: 'greedy' }, 500),
      node.api('/v1/admit', { name: 'export', rate: '1/h', request }),
    ]);
    const shown = () => page.evaluate(() => ({
      total: document.querySelectorAll('.tile')[1].querySelector('.note').textContent,
      rows: [...document.querySelectorAll('#denying-limits li')].map((row) => [row.querySelector('.name').textContent.trim(), row.querySelector('b').textContent]),
    }));
    const number = (text) => Number(text.replace(/\D/g, ''));

    await tab.view('Overview');
    await deny();
    await deny();
    await tab.sees('#denying-limits li', 'inline:export');
    for (let round = 0; round < 60; round++) {
      await deny();
      await page.waitForTimeout(100);
      const { total, rows } = await shown();
      assert.deepEqual(rows.map(([name]) => name).sort(), ['api / blocked', 'api / hour', 'inline:export', 'login', 'plan / month']);
      assert.equal(rows.reduce((sum, [, checks]) => sum + number(checks), 0), number(total));
    }
  });
});
