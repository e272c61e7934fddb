// A daemon in the client role joins three embedded nodes, as in docs/troubleshooting.md#a-user-is-denied. TestDeployDashboardOfEmbeddedFleet
// in e2e/deploy runs those, and has had them deny one user.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { launchChromium } from '../tools/programs.js';
import { eventually, startNode, Tab } from './harness.js';

const denied = Number(process.env.FLEET_DENIED);

describe('the dashboard of an embedded fleet', { concurrency: 1 }, () => {
  let browser, daemon, tab;

  before(async () => {
    assert.ok(denied > 0);
    daemon = await startNode({ cluster: { role: 'client', join: [process.env.FLEET_JOIN] } }, '', 'desk');
    browser = await launchChromium();
    tab = await Tab.open(browser, `${daemon.origin}/ui/`);
    await tab.load();
  });
  after(() => Promise.all([browser?.close(), daemon?.stop()]));
  afterEach(() => tab.assertClean());

  it('shows the denials from before the daemon started', async () => {
    await tab.sees('#most-denied tbody tr', new RegExp(`inline:.*${denied}`));
    await tab.sees('#denying-limits', String(denied));
    const top = await daemon.api('/v1/top');
    assert.deepEqual([top.nodes, top.missing, top.denied.total], [4, [], denied]);
  });

  it('shows a healthy cluster in which every member reports', async () => {
    await eventually('four reporting members and no problem', async () => {
      const { members, problems } = await daemon.api('/ui/api/activity?window=5m');
      return problems.length === 0 && members.filter(({ reporting }) => reporting).length === 4;
    });
    await tab.sees('.status', 'Healthy');
    assert.doesNotMatch(await tab.page.locator('main').textContent(), /starting, or embedded|Nobody was denied|No checks/);
    await tab.audit('embedded');
  });
});
