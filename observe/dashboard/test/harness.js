import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import axe from 'axe-core';
import { startMurmurate } from '../tools/programs.js';

const patience = 30_000;
const desktop = { width: 1280, height: 900 };
const phone = { width: 375, height: 740 };

export async function eventually(what, holds) {
  const deadline = Date.now() + patience;
  while (!(await holds())) {
    assert.ok(Date.now() < deadline, `timed out waiting for ${what}`);
    await sleep(25);
  }
}

/** startNode serves a configuration. Its `api` calls the node with the given token. */
export async function startNode(config, token, name = 'n1') {
  const dir = mkdtempSync(join(tmpdir(), 'murmurate-'));
  const file = join(dir, 'config.json');
  process.once('exit', () => rmSync(dir, { recursive: true }));
  writeFileSync(file, JSON.stringify(config));
  const free = ['--http', '--peer', '--gossip'].flatMap((flag) => [flag, '127.0.0.1:0']);
  const { output, stop } = await startMurmurate(['serve', '--fresh', '--name', name, '--config', file, ...free], /^ready/);
  const origin = `http://${/^http\s.*?(127\.0\.0\.1:\d+)/m.exec(output)[1]}`;
  const gossip = /^gossip\s.*?(127\.0\.0\.1:\d+)/m.exec(output)[1];
  async function api(path, body) {
    const response = await fetch(origin + path, {
      method: body ? 'POST' : 'GET',
      headers: token ? { Authorization: `Bearer ${token}` } : {},
      body: JSON.stringify(body),
    });
    return response.json();
  }
  return { origin, gossip, api, stop };
}

/**
 * startProxy serves a node below /limits/ only. While `broken` is set, it drops connections.
 * While `onUsage` is set, that function gets the node's usage responses, and answers in their place.
 */
export async function startProxy(origin) {
  const prefix = '/limits';
  const proxy = { broken: false };
  const server = createServer((incoming, outgoing) => {
    if (proxy.broken) return incoming.socket.destroy();
    if (!incoming.url.startsWith(`${prefix}/`)) return outgoing.writeHead(404).end();
    const { method, headers } = incoming;
    const forwarded = request(origin + incoming.url.slice(prefix.length), { method, headers, agent: false }, (answer) => {
      if (proxy.onUsage && incoming.url.endsWith('/api/usage')) return proxy.onUsage(answer, outgoing);
      answer.pipe(outgoing.writeHead(answer.statusCode, answer.headers));
    });
    incoming.pipe(forwarded.on('error', () => incoming.socket.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  proxy.url = `http://127.0.0.1:${server.address().port}${prefix}/ui/`;
  proxy.stop = () => server.close().closeAllConnections();
  return proxy;
}

/** A Tab is a page that records its requests, and everything that must not happen in it. */
export class Tab {
  requests = [];
  #faults = [];
  #expected = [];

  static async open(browser, url) {
    const tab = new Tab();
    const page = (tab.page = await browser.newPage({ viewport: desktop, reducedMotion: 'reduce' }));
    page.setDefaultTimeout(patience);
    page.on('pageerror', (error) => tab.#faults.push(error.stack));
    page.on('dialog', (dialog) => (tab.#faults.push(`a script opened ${dialog.type()}`), dialog.dismiss()));
    // Violations of the content security policy are console errors too.
    page.on('console', (message) => {
      const text = `${message.text()} ${message.location().url}`;
      const expected = text.startsWith('Failed to load resource') && tab.#expected.some((pattern) => pattern.test(text));
      if (['error', 'warning'].includes(message.type()) && !expected) tab.#faults.push(text);
    });
    page.on('request', (sent) => {
      tab.requests.push(sent.url());
      if (!sent.url().startsWith(new URL('..', url).href)) tab.#faults.push(`request to ${sent.url()}`);
    });
    tab.load = () => page.goto(url);
    return tab;
  }

  /** Chromium logs every response with an error status. This permits those that a test provokes. */
  expectFailure(pattern) {
    this.#expected.push(pattern);
  }

  assertClean() {
    assert.deepEqual(this.#faults.splice(0), []);
  }

  count(path) {
    return this.requests.filter((url) => url.includes(path)).length;
  }

  /** polls waits until the page has asked for the activity n more times. */
  async polls(n) {
    const wanted = this.count('/api/activity') + n;
    await eventually('the page to poll', () => this.count('/api/activity') >= wanted);
  }

  async view(name) {
    await this.page.getByRole('navigation').getByRole('link', { name }).click();
    await this.page.getByRole('heading', { level: 1, name }).waitFor();
  }

  button(name, within = this.page) {
    return within.getByRole('button', { name, exact: true });
  }

  sees(selector, hasText) {
    return this.page.locator(selector, { hasText }).first().waitFor();
  }

  /** confirm presses a button of the dialog, and waits for it to close. */
  async confirm(name) {
    const dialog = this.page.locator('dialog');
    await this.button(name, dialog).click();
    await dialog.waitFor({ state: 'detached' });
  }

  /**
   * audit checks the page as it is: with axe-core in both themes, and for overflow on a desktop
   * and a phone. If SCREENSHOTS names a directory, it also saves pictures there.
   */
  async audit(name) {
    const { page } = this;
    if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source);
    await this.#setTheme('dark');
    await this.#axe(`${name}-dark`, { runOnly: ['color-contrast', 'link-in-text-block'] }); // the rules that depend on colors
    await this.#setTheme('light');
    await this.#axe(`${name}-light`, {});
    await this.#assertFits(name);
    await page.setViewportSize(phone);
    await this.#assertFits(`${name} on a phone`);
    await this.#photograph(`${name}-phone`);
    await page.setViewportSize(desktop);
  }

  async #setTheme(colorScheme) {
    await this.page.emulateMedia({ colorScheme });
    await this.page.locator(`html[data-theme=${colorScheme}]`).waitFor();
  }

  async #axe(name, options) {
    await this.#photograph(name);
    const violations = await this.page.evaluate(async (options) => {
      const results = await window.axe.run({ ...options, preload: false, resultTypes: ['violations'] });
      return results.violations.map(({ id, impact, nodes }) => `${impact} ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
    }, options);
    assert.deepEqual(violations, [], `axe-core in ${name}`);
  }

  async #assertFits(name) {
    const overflowing = await this.page.evaluate(async () => {
      await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
      return [...document.querySelectorAll('html, header, .card, dialog')]
        .filter((element) => element.scrollWidth > element.clientWidth)
        .map((element) => element.id || element.localName);
    });
    assert.deepEqual(overflowing, [], `horizontal overflow in ${name}`);
  }

  async #photograph(name) {
    const dir = process.env.SCREENSHOTS;
    if (dir) await this.page.screenshot({ path: join(dir, `${name}.png`), fullPage: (await this.page.locator('dialog').count()) === 0 });
  }
}
