// The Usage view, on a node with tokens and durable limits, below a prefix.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, afterEach, before, describe, it } from 'node:test';
import { eventually, startNode, startProxy, Tab } from './harness.js';

const checkToken = 'check-0123456789abcdef0123456789abcdef';
const adminToken = 'admin-0123456789abcdef0123456789abcdef';

const markup = '<img src=x onerror=alert(1)>';
const bidi = 'left\u202Eright';
// The longest value that is stored whole.
const long = 'W'.repeat(1024 - 'attr:customer='.length);
const formula = '=1+1';
const hostile = [markup, bidi, long, formula];
const smallCustomers = 1200; // more than a page of the API

const quota = (name, rate, more) => ({ name, algorithm: 'quota', rate, ...more });

// These periods begin with a key's first check, so none ends during the tests.
const monthly = (name, count, more) => quota(name, `${count}/30d`, { align: 'first', soft: true, ...more });

const config = {
  http: { check_tokens: [checkToken], auth_tokens: [adminToken] },
  policies: [
    {
      name: 'plan',
      key: ['attr:customer'],
      store_keys: true,
      keep_usage: '400d',
      limits: [monthly('calls', 100), monthly('budget', 1000, { unit: 'usd' })],
      tiers: { by: 'attr:plan', sets: [{ name: 'pro', limits: [monthly('calls', 10_000)] }, { name: 'staff', unlimited: true }] },
    },
    { name: 'brief', store_keys: true, keep_usage: '10m', limits: [quota('calls', '10/s', { soft: true })] },
    { name: 'prepaid', limits: [quota('included', '10/month', { spill_to: 'credits', timezone: 'Pacific/Auckland' }), quota('credits', '500/lifetime')] },
  ],
};

export const usageTests = (browser) => describe('usage', { concurrency: 1 }, () => {
  const downloads = [];
  let dataDir, node, proxy, tab, page;

  const choose = (name, value) => page.getByRole('combobox', { name }).selectOption(value);
  const firstRow = (hasText) => tab.sees('#users tbody tr:first-child', hasText);
  const briefRows = async (period) => (await node.api(`/v1/usage?policy=brief&period=${period}`)).rows;

  async function charge(check) {
    const decision = await node.api('/v1/check', check);
    assert.ok(decision.allowed, JSON.stringify(decision));
  }

  async function enterKey(key) {
    await page.getByLabel('Key or fingerprint').fill(key);
    await page.keyboard.press('Enter');
  }

  before(async () => {
    dataDir = mkdtempSync(join(tmpdir(), 'murmurate-'));
    node = await startNode({ ...config, node: { data_dir: dataDir } }, adminToken);
    proxy = await startProxy(node.origin);
    for (const cost of [5, 20, 10]) {
      await charge({ policy: 'brief', key: 'acme', cost });
      await eventually('the period to end', async () => (await briefRows('current')).length === 0);
    }
    await charge({ policy: 'plan', attributes: { customer: 'acme', plan: 'pro' }, cost: 2500, amounts: { usd: '1249.500105' } });
    for (const [i, key] of hostile.entries()) await charge({ policy: 'plan', key, cost: 124 - 20 * i });
    for (let first = 0; first < smallCustomers; first += 100) {
      const checks = Array.from({ length: 100 }, (_, i) => ({ policy: 'plan', key: `small-${first + i}` }));
      await node.api('/v1/check/batch', { checks });
    }
    await charge({ policy: 'prepaid', key: 'acme', cost: 40 });

    tab = await Tab.open(browser, proxy.url);
    page = tab.page;
    page.on('download', (download) => downloads.push(download));
    tab.expectFailure(/status of 40[13] /);
    await tab.load();
    await page.getByLabel('Token').fill(checkToken);
    await page.keyboard.press('Enter');
  });
  after(async () => {
    await page?.close();
    proxy?.stop();
    await node?.stop();
    rmSync(dataDir, { recursive: true });
  });
  afterEach(() => {
    proxy.onUsage = undefined;
    tab.assertClean();
  });

  it("shows tiers' limits and spills with their policy", async () => {
    await tab.view('Policies');
    await tab.sees('.tiers', /pro\s*calls: 10,000\/\w+, soft.*Other limits as above\s*staff\s*Unlimited/);
    await tab.sees('.policy', 'included: 10/month quota · then uses credits');
    await tab.audit('usage-tiers');
  });

  it('needs a token that may read', async () => {
    assert.equal(await page.getByRole('link', { name: /^Usage/ }).count(), 0);
    await page.evaluate(() => (location.hash = '#/usage'));
    await tab.sees('main', 'This needs more rights');
    await tab.button('Download CSV').waitFor({ state: 'detached' });
    await page.getByRole('heading', { level: 1, name: 'Usage' }).waitFor();
    await tab.button('Enter a token').click();
    await page.getByLabel('Token', { exact: true }).fill(adminToken);
    await tab.confirm('Sign in');
    await firstRow(/acme\s*Tier pro\s*2,500\s*of 10,000 requests\s*25%\s*Not final/);
    await tab.sees('#users', 'the highest 50 rows');
  });

  it('shows hostile keys as text, and does not poll', async () => {
    const keys = await page.locator('#users .key').allTextContents();
    assert.deepEqual(keys.slice(1, 5), [markup, 'left\\u202Eright', long, formula]);
    for (const [i, key] of hostile.entries()) {
      await enterKey(key);
      await tab.sees('#history td b', String(124 - 20 * i));
    }
    await tab.button(long).press('Enter');
    await tab.sees('#history:focus td b', '84');

    const asked = tab.count('/api/usage');
    await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
    await Promise.all([tab.audit('usage-hostile'), tab.polls(3)]);
    assert.equal(tab.count('/api/usage'), asked);
  });

  it('fits the header at the narrowest width that has it on one line', async () => {
    const size = page.viewportSize();
    await page.setViewportSize({ ...size, width: 769 });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 769);
    await page.setViewportSize(size);
  });

  it('lists the keys that are near their limit', async () => {
    await page.getByRole('radio', { name: 'Largest users' }).press('ArrowRight');
    await firstRow(/<img.*124%\s*24 over/);
  });

  it('saves no file that is short, however the response ends', async () => {
    tab.expectFailure(/ERR_INCOMPLETE_CHUNKED_ENCODING/);
    const sendSomeRows = (then) => async (answer, outgoing) => {
      const rows = (await text(answer)).split('\n').slice(0, 500);
      outgoing.writeHead(200, { 'Content-Type': 'text/csv' }).write(`${rows.join('\n')}\n`, () => then(outgoing));
    };
    for (const ending of ['destroy', 'end', 'cancel']) {
      const stalled = new Promise((resolve) => (proxy.onUsage = sendSomeRows(resolve)));
      await tab.button('Download CSV').click();
      const outgoing = await stalled;
      await tab.sees('.usage-choice', /Received [1-9]\d* kB/);
      if (ending === 'cancel') {
        await tab.button('Cancel download').click();
        await tab.sees('.toast', 'The download was canceled');
      } else {
        outgoing[ending]();
        await tab.sees('[role=alert]', 'No file was saved. The download stopped');
      }
    }
    assert.equal(downloads.length, 0);
  });

  it('saves the CSV file of the API, with every key', async () => {
    await tab.button('Download CSV').click();
    await eventually('the download', () => downloads.length === 1);
    assert.equal(downloads[0].suggestedFilename(), 'usage-plan-calls-current.csv');
    const saved = readFileSync(await downloads[0].path(), 'utf8');
    const direct = await fetch(`${node.origin}/v1/usage?policy=plan&name=calls&format=csv`, { headers: { Authorization: `Bearer ${adminToken}` } });
    assert.equal(saved, Buffer.from(await direct.arrayBuffer()).toString());
    assert.equal(saved.match(/small-\d+/g).length, smallCustomers);
    assert.match(saved, /'=1\+1/);
  });

  it('shows money as money', async () => {
    await choose('Limit', 'budget');
    await firstRow(/acme\s*Tier pro\s*1,249\.500105 USD\s*of 1,000\.00 USD\s*125%\s*249\.500105 USD over/);
    await enterKey('acme');
    await tab.sees('#history td', /of 1,000\.00 USD\s*249\.500105 USD over/);
    assert.deepEqual(await page.locator('.periods .tick').allTextContents(), ['0', '500', '1K', '1.5K']);
  });

  it('shows no rows while the list is loading or unavailable', async () => {
    tab.expectFailure(/status of 503 /);
    const held = new Promise((resolve) => (proxy.onUsage = (answer, outgoing) => resolve(outgoing)));
    await choose('Policy', 'brief');
    const abandoned = once(await held, 'close');
    await tab.sees('#users', 'Loading');

    proxy.onUsage = (answer, outgoing) => outgoing.writeHead(503).end('{"detail": "a partition cannot be read"}');
    await choose('Period', 'all');
    await abandoned; // the node need not finish a list that nobody waits for
    await tab.sees('#users', /A partition cannot be read\..*Choose Refresh/);
    assert.equal(await page.locator('tbody tr').count(), 0);
  });

  it("draws a key's periods, and says that they are final", async () => {
    await eventually('final rows', async () => (await briefRows('all')).every((row) => row.final));
    await tab.button('Refresh').click();
    await firstRow(/200%\s*10 over\s*Final/);
    await tab.button('acme').first().click();
    await page.getByRole('img', { name: 'Usage in 3 periods, at most 20 of 10 requests.' }).waitFor();
    assert.deepEqual(await page.locator('#history td b').allTextContents(), ['10', '20', '5']);
    const heights = (kind) => page.locator(`.period .${kind}`).evaluateAll((bars) => bars.map((bar) => bar.offsetHeight / bar.parentNode.offsetHeight));
    assert.deepEqual(await heights('admitted'), [0.25, 0.5, 0.5]);
    assert.deepEqual(await heights('denied'), [0, 0.5, 0]);
  });

  it('takes a date, and says what is wrong with one', async () => {
    tab.expectFailure(/status of 400 /);
    const [{ period_start: start }] = (await node.api('/v1/usage?policy=plan&key=acme')).rows;
    await choose('Policy', 'plan');
    await choose('Period', 'date');
    await tab.sees('#users', 'Enter a month or day');
    for (const [date, shown] of [['soon', /period.*previous/i], ['2001-01', 'keep_usage'], [start.slice(0, 10), 'acme']]) {
      await page.getByRole('textbox', { name: 'Month or day' }).fill(date);
      await page.keyboard.press('Enter');
      await tab.sees('#users', shown);
    }
  });

  it('finds a key that is not stored, under a lifetime limit', async () => {
    await choose('Period', 'previous');
    await tab.sees('#users', 'No usage in this period');
    await choose('Period', 'current');
    await choose('Policy', 'prepaid');
    await firstRow(/Not final\s*\w+ 1\b.*–\s\w+ 1,/); // in the limit's zone, not the browser's
    await choose('Limit', 'credits');
    await firstRow(/fp:[0-9a-f]+…\s*30\s*of 500.*Lifetime/);
    await tab.sees('#users', 'unless the policy sets store_keys');
    await enterKey('nobody');
    await tab.sees('#history', 'No usage');
    await enterKey('acme');
    await tab.sees('#history tbody', /Lifetime.*30/);
  });

  it('puts no key or token in a URL, and forgets the key on signing out', async () => {
    assert.deepEqual(tab.requests.filter((url) => /fp(:|%3A)|acme|alert|WWW|0123456789/.test(url)), []);
    await tab.button('Sign out').click();
    await page.getByLabel('Token').fill(checkToken);
    await page.keyboard.press('Enter');
    await tab.sees('main', 'This needs more rights');
    assert.equal(await page.locator('.key').count(), 0);
  });
});
