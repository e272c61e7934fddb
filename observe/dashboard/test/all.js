// The suites share one browser and run side by side, since they mostly wait for polls. The
// tests of a suite build on each other. TestDeployDashboard in e2e/deploy starts them.
import { after, describe } from 'node:test';
import { launchChromium } from '../tools/programs.js';
import { demoTests } from './demo.js';
import { extremeTests } from './extremes.js';
import { formatTests } from './format.js';
import { helpTests } from './help.js';
import { inlineTests } from './inline.js';
import { keyTests } from './keys.js';
import { listenerTests } from './listeners.js';
import { planTests } from './plans.js';
import { roleTests } from './roles.js';
import { usageTests } from './usage.js';

// Each node adds listeners that clean up at the exit, and Node warns of more than ten.
process.setMaxListeners(30);

const browser = await launchChromium();

describe('the dashboard', { concurrency: true }, () => {
  formatTests();
  demoTests(browser);
  keyTests(browser);
  extremeTests(browser);
  listenerTests(browser);
  planTests(browser);
  usageTests(browser);
});

// These run afterwards, because their exact counts need owners that have the CPU to answer in time.
describe('the dashboard, one suite at a time', () => {
  after(() => browser.close());
  roleTests(browser);
  helpTests(browser);
  inlineTests(browser);
});
