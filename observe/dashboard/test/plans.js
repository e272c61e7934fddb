// A node with money, soft and lifetime limits, a pause and a growing ban.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { startNode, Tab } from './harness.js';

const quota = { algorithm: 'quota', durable: false };
const config = {
  policies: [
    {
      name: 'llm',
      key: ['attr:team'],
      limits: [
        { name: 'budget', ...quota, rate: '1249.50/month', unit: 'usd', notify_at: ['80%', '100%'] },
        { name: 'pace', algorithm: 'token_bucket', rate: '2000/day', unit: 'usd' },
        { name: 'included', ...quota, rate: '100/month', unit: 'images', soft: true, anchor_from: 'attr:day', starts_at: '09:00' },
        { name: 'credits', ...quota, rate: '5000/lifetime' },
      ],
      prices: {
        by: 'attr:model',
        per: '1M',
        sets: [{
          name: 'acme/small:1',
          costs: { input_tokens: '0.15', output_tokens: '0.60' },
          above: [{ input_tokens: '200k', costs: { input_tokens: '0.3000005', output_tokens: '1' } }],
        }],
      },
    },
    {
      name: 'probes',
      match: { path: '/.env' },
      key: ['ip'],
      cooldown: { for: ['1min', '10min'], covers: { path: '/**' } },
      limits: [{ algorithm: 'sliding_log', rate: '3/min' }],
    },
  ],
};

export const planTests = (browser) => describe('plans and budgets', { concurrency: 1 }, () => {
  const team = { policy: 'llm', attributes: { team: 'red' } };
  let node, tab, page;

  before(async () => {
    node = await startNode(config);
    const decision = await node.api('/v1/check', { ...team, costs: { images: 130 }, amounts: { usd: '1000.000105' } });
    assert.ok(decision.allowed, decision.detail);
    tab = await Tab.open(browser, `${node.origin}/ui/`);
    page = tab.page;
    await tab.load();
  });
  after(() => Promise.all([page?.close(), node?.stop()]));
  afterEach(() => tab.assertClean());

  it('describes the policies, and tries a request', async () => {
    await tab.view('Policies');
    await tab.sees('.policy', '1,249.50 USD/month quota · notifies at 80%, 100%');
    await tab.sees('.policy', '100 images/month, soft quota · starts on the day in attr:day at 09:00 UTC');
    await tab.sees('.policy', 'cooldown of 1m, then 10m (starts over after 24h; covers /**)');
    await page.getByText('1 set by').click();
    await tab.sees('.policy details div', 'acme/small:1: input_tokens 0.15 USD, output_tokens 0.60 USD');
    await tab.sees('.policy details p', 'Above 200,000 input tokens: input_tokens 0.3000005 USD, output_tokens 1.00 USD');
    await page.getByLabel('Attributes').fill('team=red\nmodel=acme/small:1\nday=15');
    await tab.button('Try request').click();
    await tab.sees('.matches li', /acme\/small:1.*day 15.*249\.499895 USD left/);
    await tab.sees('.matches li', /probes\s*Cooldown only/);
    await tab.audit('plans-policies');
  });

  it("shows a key's money, excess and lifetime usage", async () => {
    await tab.view('Keys');
    await page.getByLabel('Key or fingerprint').fill('red');
    await tab.button('Look up').click();
    await tab.sees('#lookup li', /249\.499895 USD left.*1,000\.000105 USD used.*notifies at 80%, 100%/);
    await tab.sees('#lookup li', /soft.*30 images over.*130 used/);
    await tab.sees('#lookup li', /4,999 left.*Never resets/);
    await tab.audit('plans-key');
  });

  it('says that usage needs a durable limit', async () => {
    await tab.view('Usage');
    await tab.sees('.empty', 'No policy has a durable limit');
    assert.equal(tab.count('/api/usage'), 0);
    await tab.view('Keys');
  });

  it('overrides with amounts, and shows a pause', async () => {
    await tab.button('Override red in llm', page.locator('#lookup')).click();
    await page.getByPlaceholder('1249.50/month').fill('1500.25/month');
    await page.getByLabel('Burst').fill('2500.75');
    await tab.confirm('Set override');
    await tab.sees('#lookup', 'budget: 1,500.25 USD/month; pace: burst 2500.75 USD');
    await tab.sees('#lookup li', '500.249895 USD left');
    await node.api('/v1/pause', { ...team, for_ms: 600_000 });
    await tab.sees('#lookup li', 'Paused or in a cooldown');
  });
});
