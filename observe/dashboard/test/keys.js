// A node with tokens, below a prefix: signing in, hostile keys, and the actions on keys.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { eventually, startNode, startProxy, Tab } from './harness.js';

const checkToken = 'check-0123456789abcdef0123456789abcdef';
const adminToken = 'admin-0123456789abcdef0123456789abcdef';

const script = '<script>alert(1)</script>';
const image = '<img src=x onerror=alert(1)>';
const hidden = 'left\u202Eright\u001B[2J';
const long = 'W'.repeat(1000);
// The top list has the keys as the policy counts them.
const source = 'header:x-api-key=';

const daily = (count) => ({ algorithm: 'sliding_log', rate: `${count}/24h` });

const config = {
  http: { check_tokens: [checkToken], auth_tokens: [adminToken] },
  top: { reveal_keys: true },
  policies: [
    {
      name: 'search',
      match: { path: '/search' },
      key: ['header:X-Api-Key | ip'],
      limits: [{ name: 'daily', ...daily(2) }],
      tiers: { by: 'attr:plan', sets: [{ name: 'pro', limits: [{ name: 'daily', ...daily(50) }] }] },
    },
    { name: 'trial', shadow: true, match: { path: '/search' }, key: ['ip'], limits: [daily(1)] },
    { name: 'odd', match: { header: [{ name: 'X-Odd', value: image }] }, key: ['ip'], limits: [daily(1)] },
    { name: 'plan', match: { path: '/plan' }, key: ['attr:user'], limits: [{ ...daily(2), count_from: 'attr:calls', max_count: 1000 }] },
  ],
};

export const keyTests = (browser) => describe('a node with tokens, below a prefix', { concurrency: 1 }, () => {
  let node, proxy, tab, page;

  const spend = (key, times) => node.api('/v1/check/batch', { checks: Array(times).fill({ policy: 'search', key }) });
  const peek = (key) => node.api('/v1/check', { policy: 'search', key, peek: true });
  const overrides = async () => (await node.api('/v1/overrides')).overrides;
  const shownKeys = () => page.locator('#top tbody .key').allTextContents();

  before(async () => {
    node = await startNode(config, adminToken);
    proxy = await startProxy(node.origin);
    for (const [i, key] of [long, hidden, image, script].entries()) await spend(key, 3 + i);
    tab = await Tab.open(browser, proxy.url);
    page = tab.page;
    tab.expectFailure(/status of 40[13] /);
    await tab.load();
  });
  after(async () => {
    await page?.close();
    proxy?.stop();
    await node?.stop();
  });
  afterEach(() => tab.assertClean());

  it('asks for a token, and does not poll meanwhile', async () => {
    await page.getByLabel('Token').fill('wrong');
    await tab.button('Sign in').click();
    await tab.sees('[role=alert]', 'does not accept this token');
    const asked = tab.count('/api/activity');
    await tab.audit('sign-in');
    await page.waitForTimeout(1100); // a poll would be due
    assert.equal(tab.count('/api/activity'), asked);
  });

  it('shows no keys with a check token, and does not ask for them', async () => {
    await page.getByLabel('Token').fill(checkToken);
    await page.keyboard.press('Enter');
    await tab.sees('#most-denied', 'This needs more rights');
    await tab.sees('#denying-limits', /search \/ daily\s*10/);
    await tab.audit('overview-check-token');
    await tab.polls(3);
    assert.equal(tab.count('/v1/top'), 0);
  });

  it("shows only a key's counters in one policy with a check token", async () => {
    await tab.view('Keys');
    await tab.sees('#overrides', 'This needs more rights');
    await page.getByLabel('Key or fingerprint').fill(script);
    await tab.button('Look up').click();
    await tab.sees('#lookup .bars', '0 left');
    assert.equal(await page.locator('#lookup .result :is(button, .denials)').count(), 0);
    await tab.view('Overview');
  });

  it('takes an admin token, and keeps it for the tab only', async () => {
    await tab.button('Enter a token').click();
    await page.getByLabel('Token', { exact: true }).fill(checkToken);
    await page.keyboard.press('Enter');
    await tab.sees('dialog [role=alert]', 'has the role check');
    await page.getByLabel('Token', { exact: true }).fill(adminToken);
    await tab.confirm('Sign in');
    await tab.sees('#most-denied tbody', script);
    await page.reload();
    await tab.sees('#most-denied tbody', script);
    assert.equal(await page.evaluate(() => JSON.stringify(localStorage) + document.cookie), '{}');
  });

  it('shows keys as text, with invisible characters escaped', async () => {
    await tab.view('Keys');
    await tab.sees('#top tbody', script);
    assert.deepEqual(await shownKeys(), [script, image, 'left\\u202Eright%1B[2J', `${long.slice(0, 128 - source.length)}…`]);
    await page.getByLabel('Key or fingerprint').fill(long);
    await page.keyboard.press('Enter');
    await tab.sees('#lookup .result', `${long.slice(0, 200)}…`);
    assert.equal(await page.locator('main :is(script, img)').count(), 0);
    await tab.audit('keys-hostile');
  });

  it('keeps rows, focus and input while the data changes', async () => {
    await page.getByLabel('Key or fingerprint').fill('half typed');
    await tab.button(`Reset ${source}${script} in search`).hover();
    await spend(image, 10);
    await tab.sees('#top tbody tr:nth-child(2) .number', '13');
    assert.deepEqual((await shownKeys()).slice(0, 2), [script, image]);
    await page.mouse.move(0, 0);
    await tab.sees('#top tbody tr:first-child', image);
    assert.equal(await page.locator('input:focus').inputValue(), 'half typed');
  });

  it('resets a key of the top list by keyboard, after a confirmation', async () => {
    const reset = tab.button(`Reset ${source}${script} in search`);
    await reset.press('Enter');
    await tab.sees('dialog', script);
    await tab.audit('reset');
    await page.keyboard.press('Enter'); // Cancel has the focus
    await page.locator('dialog').waitFor({ state: 'detached' });
    assert.equal((await peek(script)).remaining, 0);

    for (const key of ['Enter', 'Tab', 'Enter']) await page.keyboard.press(key);
    await tab.sees('.toast', 'were reset');
    assert.equal((await peek(script)).remaining, 2);
    assert.equal((await peek(image)).remaining, 0);
    await reset.and(page.locator(':focus')).waitFor();
  });

  it('overrides the limits of a key of the top list, and explains a mistake', async () => {
    tab.expectFailure(/status of 400 .*overrides\/set/);
    await tab.button(`Override ${source}${image} in search`).click();
    await page.getByLabel('Rate').fill('20/m');
    await tab.button('Set override').click();
    await tab.sees('dialog [role=alert]', /^\s*The rate of daily: .*write min or month/);
    await tab.audit('override');
    await page.getByLabel('Rate').fill('20/min');
    await page.getByLabel('Expires').selectOption('custom');
    await page.getByLabel('Duration').fill('90m');
    await tab.confirm('Set override');

    assert.equal((await peek(image)).limit, 20);
    const [{ expires_in_ms: left }] = await overrides();
    assert.ok(left > 85 * 60_000 && left <= 90 * 60_000, `expires in ${left} ms`);
    await tab.sees('#overrides li', /daily: 20\/min in search.*Expires in 1 h (29|30) min/);
  });

  it('removes an override', async () => {
    await tab.button(`Remove the top override of ${source}${image} in search`).click();
    await tab.confirm('Remove override');
    await tab.sees('#overrides', 'No overrides');
    assert.deepEqual(await overrides(), []);
  });

  it('resets, blocks and frees a key that was looked up', async () => {
    const key = 'customer/7?#';
    const request = { policy: 'search', attributes: { path: '/search', headers: { 'X-Api-Key': key } } };
    const check = () => node.api('/v1/check', request);
    const lookup = page.locator('#lookup');
    await check();
    await lookup.locator('[name=policy]').selectOption('search');
    await page.getByLabel('Key or fingerprint').fill(key);
    await tab.button('Look up').click();
    await tab.sees('#lookup .bars', '1 left');
    await tab.button(`Reset ${key} in search`, lookup).click();
    await tab.confirm('Reset key');
    await tab.sees('#lookup .bars', '2 left');
    await page.getByLabel('Show the limits of').selectOption('pro');
    await tab.sees('#lookup .bars', '50 left');

    await tab.button(`Override ${key} in search`, lookup).click();
    await page.getByRole('radio', { name: 'Blocked' }).check();
    await tab.confirm('Block key');
    await tab.sees('#lookup .badge', 'Denied');
    await tab.sees('#lookup .facts', /On top\s*Blocked/);
    await tab.sees('#overrides li', key);
    const { retry_after_ms: wait } = await check();
    assert.ok(wait > 55 * 60_000 && wait <= 60 * 60_000, `blocked for ${wait} ms`);

    await tab.button(`Override ${key} in search`, lookup).click();
    await tab.sees('dialog .subject', /On top\s*Blocked/);
    await page.getByRole('radio', { name: 'Unlimited' }).check();
    await page.getByLabel('Expires').selectOption('Never');
    await tab.confirm('Set override');
    await tab.sees('#lookup .badge', 'Unlimited');
    assert.equal((await check()).source, 'none');
    assert.deepEqual((await overrides()).map((o) => [o.unlimited, o.expires_in_ms]), [[true, undefined]]);
  });

  it('gives no verdict until it knows the tier or the count', async () => {
    const lookUp = async (policy, key) => {
      await page.locator('#lookup [name=policy]').selectOption(policy);
      await page.getByLabel('Key or fingerprint').fill(key);
      await tab.button('Look up').click();
      await tab.sees('#lookup .badge', 'Not known');
    };
    await node.api('/v1/check', { policy: 'plan', cost: 10, attributes: { user: 'ana', calls: '25' } });
    await lookUp('plan', 'ana');
    await tab.sees('#lookup .bars', '10 used');
    await page.getByLabel('Count of plan').fill('25');
    await page.keyboard.press('Tab');
    await tab.sees('#lookup .bars', '15 left');
    await tab.sees('#lookup .badge', 'Admitted');

    await node.api('/v1/check', { policy: 'search', cost: 10, attributes: { plan: 'pro', headers: { 'X-Api-Key': 'paying' } } });
    await lookUp('search', 'paying');
    await tab.sees('#lookup .bars li', /tier pro\s*40 left\s*10 used/);
    assert.doesNotMatch(await page.locator('#lookup .result').innerText(), /Denied|Admits again/);
    await tab.audit('keys-unknown-tier');
    for (const [tier, verdict] of [['pro', 'Admitted'], ['-', 'Denied']]) {
      await page.getByLabel('Show the limits of').selectOption(tier);
      await tab.sees('#lookup .badge', verdict);
    }
    await tab.sees('#lookup .bars', '10 used · 8 over the limit');
  });

  it('lays a temporary override with a note on top of a permanent one', async () => {
    const key = 'paying';
    const open = () => tab.button(`Override ${key} in search`, page.locator('#lookup')).click();
    const notes = async () => (await overrides()).filter((o) => o.note).map((o) => [o.note, o.layer]);
    await open();
    await page.getByLabel('Rate').fill('30/24h');
    await page.getByLabel('Expires').selectOption('Never');
    await page.getByLabel('Note').fill(image);
    await tab.confirm('Set override');
    await tab.sees('#overrides li', /30\/.*<img src=x.*Never expires · Set on n1, \w+ \d+, \d{4}/);

    await open();
    await page.getByRole('radio', { name: 'Unlimited' }).check();
    await page.getByLabel('Note').fill('launch day');
    assert.ok(await page.getByRole('checkbox', { name: 'beneath' }).isChecked());
    await tab.audit('override-on-top');
    await tab.confirm('Set override');
    await tab.sees('#overrides li', /Unlimited in search\s*On top\s*launch day/);
    assert.deepEqual(await notes(), [['launch day', true], [image, undefined]]);
    await tab.audit('keys-on-top');

    await page.locator('#overrides').getByRole('button', { name: 'Remove the top override of' }).click();
    await tab.confirm('Remove override');
    assert.deepEqual(await notes(), [[image, undefined]]);

    await open();
    await page.getByRole('radio', { name: 'Blocked' }).check();
    await page.getByRole('checkbox', { name: 'beneath' }).uncheck();
    await tab.button('Block key').click();
    await tab.sees('.toast', /It replaced: daily: 30\//);
    await tab.sees('dialog [role=alert]', 'drops what the earlier one set for "daily"');
    await tab.confirm('Close');
  });

  it('looks up a network as a top list shows it', async () => {
    await node.api('/v1/check', { policy: 'search', attributes: { path: '/search', ip: '2001:db8::1' } });
    await page.getByLabel('Key or fingerprint').fill('2001:db8::/64');
    await tab.button('Look up').click();
    await tab.sees('#lookup .bars', '1 left');
    await page.getByLabel('Key or fingerprint').fill('customer/7?#');
    await tab.button('Look up').click();
    await tab.sees('#lookup .badge', 'Unlimited');
  });

  it('tries a request without charging it', async () => {
    tab.expectFailure(/status of 429 .*explain/);
    const attributes = { path: '/search', ip: '192.0.2.1', headers: { 'X-Api-Key': 'tried' } };
    await tab.view('Policies');
    await tab.sees('.policy code', image);
    await page.getByLabel('Path or URL').fill('/search?q=1');
    await page.getByLabel('Headers').fill('X-Api-Key tried');
    await tab.button('Try request').click();
    await tab.sees('#try [role=alert]', 'as Name: value');
    await page.getByLabel('Headers').fill('X-Api-Key: tried');
    await tab.button('Try request').click();
    await tab.sees('#try .notice', 'Would be admitted');
    assert.deepEqual(await page.locator('.matches h3').allTextContents(), ['search', 'trial']);
    await tab.sees('.unmatched', /odd.*X-Odd/i);
    assert.equal((await node.api('/v1/peek', { policy: 'search', attributes })).remaining, 2);

    await node.api('/v1/check/batch', { checks: [{ attributes }, { attributes }] });
    await tab.button('Try request').click();
    await tab.sees('#try .notice', 'Would be denied by search/daily');
    await tab.audit('try');
  });

  it('pauses while hidden', async () => {
    const setHidden = (value) => page.evaluate((value) => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, value);
    await tab.polls(1);
    await setHidden(true);
    const before = tab.count('/api/activity');
    await page.waitForTimeout(1200);
    assert.equal(tab.count('/api/activity'), before);
    await setHidden(false);
    await eventually('polling to resume', () => tab.count('/api/activity') > before);
  });

  it('says when the connection is lost, and recovers without losing input', async () => {
    tab.expectFailure(/net::ERR_/);
    proxy.broken = true;
    await tab.sees('[role=alert]', /Connection lost.*as of \d\d:/);
    await tab.sees('.status', 'Offline');
    proxy.broken = false;
    await tab.sees('.status', 'Healthy');
    assert.equal(await page.getByLabel('Path or URL').inputValue(), '/search?q=1');
  });

  it('signs out, and has put no key or token in an address', async () => {
    await tab.view('Keys');
    await tab.sees('#lookup .badge', 'Unlimited');
    await tab.button('Sign out').click();
    await page.getByLabel('Token').waitFor();
    assert.equal(await page.evaluate(() => sessionStorage.length), 0);
    assert.deepEqual([page.url(), ...tab.requests].filter((url) => /fp(:|%3A)|alert|customer|tried|WWW|0123456789/.test(url)), []);
  });
});
