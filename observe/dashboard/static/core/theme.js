import { redraw } from './dom.js';
import { stored } from './storage.js';

const choice = stored('localStorage', 'theme');
const prefersDark = matchMedia('(prefers-color-scheme: dark)');
const systemTheme = () => (prefersDark.matches ? 'dark' : 'light');

// This must not ask prefersDark: reading it just after a change makes Chromium drop the event.
export const theme = () => document.documentElement.dataset.theme;

/** toggleTheme switches themes. Switching to the system's theme follows the system again. */
export function toggleTheme() {
  const next = theme() === 'dark' ? 'light' : 'dark';
  choice.set(next === systemTheme() ? '' : next);
  apply();
}

function apply() {
  document.documentElement.dataset.theme = choice.get() || systemTheme();
  redraw();
}

prefersDark.addEventListener('change', apply);
apply();
