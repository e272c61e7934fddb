// A node without traffic or administration, and a cluster too large to start.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { startNode, Tab } from './harness.js';

const config = {
  http: { admin_listen: '127.0.0.1:0' },
  policies: Array.from({ length: 120 }, (_, i) => ({
    name: `tenant-${i}-${'x'.repeat(45)}`,
    match: { path: `/t${i}/${'segment'.repeat(20)}` },
    key: ['ip'],
    limits: [{ algorithm: 'token_bucket', rate: '10/s' }],
  })),
};

export const extremeTests = (browser) => describe('extremes', { concurrency: 1 }, () => {
  let node, tab, page;

  before(async () => {
    node = await startNode(config);
    tab = await Tab.open(browser, `${node.origin}/ui/`);
    page = tab.page;
    await tab.load();
  });
  after(() => Promise.all([page?.close(), node?.stop()]));
  afterEach(() => tab.assertClean());

  it('explains an idle node, and that administration is on another listener', async () => {
    await tab.sees('.notice', 'No checks in the last 5 minutes');
    await tab.sees('#most-denied', 'http.admin_listen');
    await tab.audit('idle');
    await page.getByRole('radio', { name: '1 hour' }).check();
    await tab.sees('.notice', 'No checks in the last hour');
    await tab.polls(1);
    assert.match(tab.requests.findLast((url) => url.includes('activity')), /window=1h$/);
    assert.equal(tab.count('/v1/top'), 0);
  });

  it('pages and filters many policies', async () => {
    await tab.view('Policies');
    await tab.sees('#policies', 'also see each one-line limit');
    await tab.button('Show 80 more of 100').click();
    await tab.button('Show 20 more').waitFor();
    await page.getByLabel('Filter policies').fill('/t119/');
    await tab.sees('.policy:only-child', 'tenant-119');
    await tab.audit('policies-long');
  });

  it('downloads the history of only the policies that it shows', async () => {
    const namesAskedFor = async () => {
      const before = tab.requests.length;
      await tab.polls(4);
      const names = tab.requests.slice(before).flatMap((url) => new URL(url).searchParams.getAll('policy'));
      return [...new Set(names.filter(Boolean))];
    };
    await tab.sees('.policy:only-child', 'No checks in the last hour');
    assert.deepEqual(await namesAskedFor(), [config.policies[119].name]);
    await tab.view('Overview');
    assert.deepEqual(await namesAskedFor(), []);
  });

  it('lists a member that is down first among many', async () => {
    const report = await node.api('/ui/api/activity?window=5m');
    report.members = Array.from({ length: 60 }, (_, i) => ({
      ...report.members[0],
      id: `api-deployment-${'7d9f8b6c5'.repeat(4)}-${i}`,
      zone: `<b>zone</b>-${i % 3}`,
      owned: 1 / 60,
      state: i === 59 ? 'down' : 'active',
    }));
    report.problems = [{ severity: 'critical', summary: '<i>Summary</i>\u202E', detail: 'Detail.' }];
    await page.route('**/api/activity*', (route) => route.fulfill({ json: report }));
    await tab.view('Cluster');
    await tab.sees('#members tbody tr:first-child', /-59.*Down/);
    await tab.sees('#zones', '<b>zone</b>-2');
    await tab.sees('.problems', '<i>Summary</i>\\u202E');
    await tab.audit('cluster-large');
  });
});
