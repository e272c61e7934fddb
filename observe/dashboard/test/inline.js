// Three nodes: users are denied under one-line limits at one, and helped from another's dashboard.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { eventually, startNode, Tab } from './harness.js';

const address = '203.0.113.9';
const markup = '<img src=x onerror=alert(1)>';

const hostile = [
  { kind: 'markup', name: `POST /${markup}`, key: '"><script>alert(1)</script>', shown: '"><script>alert(1)</script>' },
  { kind: 'invisible', name: 'GET /\u202Eevil\u001B[2J\u0000', key: 'left\u202Eright\u001B[2J', shown: 'left\\u202Eright\\u001B[2J' },
  { kind: 'long', name: 'W'.repeat(1024), key: 'W'.repeat(1000), shown: `${'W'.repeat(200)}…` },
];

// The first has the name of a one-line limit, and must not be confused with it.
const policies = [{
  name: 'login',
  key: ['ip'],
  cooldown: { for: '1h' },
  limits: [{ algorithm: 'sliding_log', rate: '1/h' }],
  overrides: [{ key: '192.0.2.66', blocked: true }],
}, {
  name: 'site',
  key: ['global'],
  limits: [{ algorithm: 'sliding_log', rate: '1/h' }],
}];

/** @param {import('playwright-core').Browser} browser */
export const inlineTests = (browser) => describe('one-line limits on three nodes', { concurrency: 1 }, () => {
  const login = { name: 'login', rate: '2/h;100/day' };
  const nodes = [];
  let dir, tab, page;

  /**
   * statuses sends requests to the first node as middleware does, and returns what the user gets.
   * @type {(limit: {name?: string, rate?: string, key?: string, policy?: string}, times: number) => Promise<number[]>}
   */
  async function statuses(limit, times) {
    const request = { method: 'POST', path: '/login', query: '', peer: address, headers: [] };
    const got = [];
    while (got.length < times) got.push((await nodes[0].api('/v1/admit', { ...limit, request })).status);
    return got;
  }

  /**
   * gets waits for an action to reach the first node, which may repeat a denial from its cache for a second.
   * @type {(limit: object, status: number) => Promise<void>}
   */
  const gets = (limit, status) => eventually(`status ${status}`, async () => (await statuses(limit, 1))[0] === status);

  /** @param {string} key */
  async function lookUp(key) {
    await page.getByLabel('Key or fingerprint').fill(key);
    await tab.button('Look up').click();
  }

  /** @type {(selector: string, name: RegExp) => Promise<void>} */
  const press = (selector, name) => page.locator(selector).getByRole('button', { name }).click();

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), 'murmurate-'));
    for (const name of ['n1', 'n2', 'n3']) {
      const node = { data_dir: join(dir, name) }; // so that a killed node stays a member
      const cluster = { join: nodes.map(({ gossip }) => gossip) };
      nodes.push(await startNode({ policies, node, cluster }, '', name));
    }
    for (const node of nodes) {
      await eventually('three active members', async () => {
        const { members, problems } = await node.api('/ui/api/activity?window=5m');
        return problems.length === 0 && members.filter(({ state }) => state === 'active').length === 3;
      });
    }
    tab = await Tab.open(browser, `${nodes[1].origin}/ui/`);
    page = tab.page;
    await tab.load();
  });
  after(async () => {
    await Promise.all([page?.close(), ...nodes.map((node) => node.stop())]);
    rmSync(dir, { recursive: true });
  });
  afterEach(() => tab.assertClean());

  it('explains a denial without a policy, and lets the user in', async () => {
    assert.deepEqual(await statuses(login, 5), [200, 200, 429, 429, 429]);
    await tab.view('Keys');
    await lookUp(address);
    await tab.sees('.finding:only-child', /^inline:login.*Denied.*hour\s*0 left.*day\s*98 left/);
    await tab.sees('.denials li', /\d\d:\d\d.*3 denials\s*Over the limit \(hour\) · Decided by the key's owner/);
    await tab.sees('#lookup', /Denials before .*\d\d:\d\d may be missing/);

    await press('#lookup', /^Reset /);
    await tab.confirm('Reset key');
    await tab.sees('.finding', /Admitted.*3 denials/);
    await gets(login, 200);
    assert.deepEqual(await statuses(login, 2), [200, 429]);
  });

  it('raises, resets, exempts, blocks and looks up a fingerprint of the top list', async () => {
    const override = () => press('#most-denied', /^Override fp:\w+ in inline:login$/);
    await tab.view('Overview');
    await page.reload(); // so the dialog has to load the limits itself
    await override();
    await page.getByPlaceholder('2/h').fill('3/h');
    await tab.confirm('Set override');
    await gets(login, 200);
    assert.deepEqual(await statuses(login, 1), [429]);

    await press('#most-denied', /^Reset /);
    await tab.confirm('Reset key');
    await gets(login, 200);
    assert.deepEqual(await statuses(login, 3), [200, 200, 429]);

    await override();
    await page.getByRole('radio', { name: 'Unlimited' }).check();
    await page.getByRole('checkbox', { name: 'beneath' }).uncheck();
    await tab.button('Set override').click();
    await tab.sees('dialog [role=alert]', 'drops what the earlier one set for "hour"');
    await tab.confirm('Close');
    await gets(login, 200);
    assert.deepEqual(await statuses(login, 4), [200, 200, 200, 200]);

    await override();
    await page.getByRole('radio', { name: 'Blocked' }).check();
    await page.getByRole('checkbox', { name: 'beneath' }).uncheck();
    await page.getByLabel('Note').fill(markup);
    await tab.confirm('Block key');
    await gets(login, 429);

    await press('#most-denied', /^fp:/);
    await press('#lookup', /^Reset /); // so that only the block denies
    await tab.confirm('Reset key');
    await tab.sees('.finding .facts', /Override\s*Blocked\s*<img src=x.*Expires in/);
    await tab.sees('.denials li', /1 denial\s*Blocked/);
    await page.getByLabel('Top keys of').selectOption('inline');
    await tab.sees('#overrides li', 'Blocked in inline:login');
  });

  it('shows a ban beside a block, and lifts only the one that is chosen', async () => {
    assert.deepEqual(await statuses({ policy: 'login' }, 3), [200, 429, 429]);
    await lookUp(address);
    await tab.sees('.finding', /^login.*in a cooldown for.*Banned by a cooldown/);
    await tab.audit('why');
    await press('#lookup', /^Remove the override of 203.* in inline:login$/);
    await tab.confirm('Remove override');
    await gets(login, 200);
    assert.deepEqual(await statuses({ policy: 'login' }, 1), [429]);
  });

  it('shows a configured override, and says when it finds nothing', async () => {
    await lookUp('192.0.2.66');
    await tab.sees('.finding .facts', /Blocked\s*In the configuration\s*Next check/);
    await lookUp('nobody');
    await tab.sees('#lookup', /Nothing found.*Denials before/);
  });

  for (const { kind, name, key, shown } of hostile) {
    it(`lets a user in despite a hostile name and key: ${kind}`, async () => {
      const limit = { name, key, rate: '1/h' };
      assert.deepEqual(await statuses(limit, 2), [200, 429]);
      await lookUp(key);
      await tab.sees('.finding:only-child', /^inline:.*Denied.*1 denial/);
      assert.equal(await page.locator('#lookup h3').textContent(), shown);
      assert.doesNotMatch(await page.locator('main').textContent(), /[\p{Cc}\p{Cf}]/u);
      assert.equal(await page.locator('main :is(script, img)').count(), 0);
      await press('#lookup', /^Reset /);
      await tab.confirm('Reset key');
      await gets(limit, 200);
    });
  }

  it('says when a counter is that of all clients', async () => {
    assert.deepEqual(await statuses({ policy: 'site' }, 2), [200, 429]);
    await lookUp('nobody');
    await tab.sees('.finding', /^site.*All clients share/);
    await press('#lookup', /^Reset global in site$/);
    await tab.confirm('Reset key');
    await gets({ policy: 'site' }, 200);
  });

  it('lists one-line limits after the policies', async () => {
    await tab.view('Policies');
    await tab.sees('.policy:first-child h3', /^login$/);
    await tab.sees('.policy', /^inline:login.*hour: 2\/h.*day: 100\/24h/);
    await tab.sees('.policy', /^inline:login.*Checks\s*\d+.*Denied\s*[1-9]/);
    await tab.sees('.policy h3', /^inline:WWW/);
    await tab.audit('policies-inline');
    await page.getByRole('link', { name: /^Top keys of inline:WWW/ }).click();
    await tab.sees('#top tbody tr:only-child', 'inline:WWW');
  });

  it('shows the denials of each one-line limit in a row of its own', async () => {
    await tab.view('Overview');
    await tab.sees('#denying-limits li', /^\s*inline:login\s*[1-9]/);
    await tab.view('Keys');
  });

  it('explains a call that costs more than is left', async () => {
    const check = { key: 'acme', limit: { name: 'budget', algorithm: 'sliding_window', rate: '10/day', unit: 'usd' }, amounts: { usd: '3' } };
    for (const allowed of [true, true, true, false]) assert.equal((await nodes[0].api('/v1/check', check)).allowed, allowed);
    await tab.view('Keys');
    await lookUp('acme');
    await tab.sees('.finding', /Denied.*Last denied call\s*It would be denied again.*it costs 3\.00 USD, with 1\.00 USD of 10\.00 USD left/);
  });

  it('names a member whose denials are missing', async () => {
    await nodes[2].stop();
    await lookUp(hostile[2].key);
    await tab.sees('#lookup .notice', /Denials may be missing.*n3 \(/);
    await tab.audit('why-hostile');
  });
});
