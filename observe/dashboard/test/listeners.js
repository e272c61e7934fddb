// A node with the Envoy listener, whose keys belong to no policy.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { startNode, Tab } from './harness.js';

export const listenerTests = (browser) => describe('a node with the Envoy listener', { concurrency: 1 }, () => {
  let dir, node, tab;

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), 'murmurate-'));
    writeFileSync(join(dir, 'edge.yaml'), 'domain: edge\ndescriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: 1}}]');
    node = await startNode({ grpc: { listen: '127.0.0.1:0', domains_dir: dir } });
    for (let i = 0; i < 3; i++) await node.api('/json', { domain: 'edge', descriptors: [{ entries: [{ key: 'user', value: 'ann' }] }] });
    tab = await Tab.open(browser, `${node.origin}/ui/`);
    await tab.load();
  });
  after(async () => {
    await Promise.all([tab?.page.close(), node?.stop()]);
    rmSync(dir, { recursive: true });
  });
  afterEach(() => tab.assertClean());

  it('shows the listener and its keys, without actions', async () => {
    await tab.view('Cluster');
    await tab.sees('#members', 'Also serves grpc');
    await tab.view('Policies');
    await tab.sees('.policy', 'Requests from Envoy for this domain');
    await tab.view('Keys');
    await tab.page.getByLabel('Top keys of').selectOption('envoy:edge');
    await tab.sees('#top tbody tr', 'envoy:edge');
    assert.equal(await tab.page.locator('#top tbody button').count(), 0);
  });
});
