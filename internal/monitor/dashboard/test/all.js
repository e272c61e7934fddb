// The suites share one browser and run side by side, since they mostly wait for polls. The
// tests of a suite build on each other. TestDeployDashboard in e2e/ starts them.
import { after, describe } from 'node:test';
import { launchChromium } from '../tools/programs.js';
import { demoTests } from './demo.js';
import { extremeTests } from './extremes.js';
import { formatTests } from './format.js';
import { keyTests } from './keys.js';
import { listenerTests } from './listeners.js';
import { planTests } from './plans.js';
import { usageTests } from './usage.js';

// Each node adds listeners that clean up at the exit, and Node warns of more than ten.
process.setMaxListeners(20);

const browser = await launchChromium();

describe('the dashboard', { concurrency: true }, () => {
  after(() => browser.close());
  formatTests();
  demoTests(browser);
  keyTests(browser);
  extremeTests(browser);
  listenerTests(browser);
  planTests(browser);
  usageTests(browser);
});
