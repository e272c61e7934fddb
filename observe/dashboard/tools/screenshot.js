// Takes docs/images/dashboard.png from the demo. It lets the demo run for 105 seconds, so that
// each kind of client has been denied, or for the number of seconds in its argument.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { launchChromium, startDemo } from './programs.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const path = join(root, 'docs/images/dashboard.png');
const maxBytes = 250_000;
const seconds = Number(process.argv[2] ?? 105);

if (!process.env.E2E_PROGRAM) {
  const dir = mkdtempSync(join(tmpdir(), 'murmurate-'));
  process.once('exit', () => rmSync(dir, { recursive: true }));
  process.env.E2E_PROGRAM = join(dir, 'murmurate');
  execFileSync('go', ['build', '-o', process.env.E2E_PROGRAM, './cmd/murmurate'], { cwd: root, stdio: 'inherit' });
}

const demo = await startDemo();
await sleep(seconds * 1000);
const browser = await launchChromium();
const page = await browser.newPage({ viewport: { width: 1280, height: 600 }, reducedMotion: 'reduce' });
await page.goto(`${demo.url}#/keys`);
await page.locator('#top tbody tr').first().waitFor();
await page.getByLabel('Key or fingerprint').fill('nightly-sync');
await page.getByRole('button', { name: 'Look up' }).click();
await page.locator('.denials').first().waitFor();
await page.getByText('Healthy').waitFor();
await page.locator('#overrides').evaluate((card) => card.remove()); // it is empty
await page.screenshot({ path, fullPage: true });
await browser.close();
await demo.stop();

const { size } = statSync(path);
console.log(`${path}: ${size} bytes`);
if (size > maxBytes) throw new Error(`the screenshot is larger than ${maxBytes} bytes`);
