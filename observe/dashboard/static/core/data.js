// What the user has selected, and the feeds that depend on it.
/** @import { Action, Assumptions, Caller, DemoNode, Findings, Override, Policy, PolicyUse, Report, Target, Top, Why } from '../../types.js' */
import { call, token } from './api.js';
import { redraw } from './dom.js';
import { Feed } from './feed.js';
import { isFingerprint, pastedKey } from './format.js';

export const windows = { '5m': '5 minutes', '15m': '15 minutes', '1h': 'hour' };

export const selected = {
  /** @type {keyof typeof windows} */
  window: '5m',
  /** @type {string[]} The policies and one-line limits that the Policies view shows. */
  shown: [],
  /** The policy whose top keys the Keys view lists, or '' for all. */
  policy: '',
  /** @type {Target | undefined} The key that is looked up. Its policy is '' for all. */
  target: undefined,
  /** @type {Map<string, Assumptions>} For that key, by policy. */
  assumptions: new Map(),
  /** What the Usage view shows. An empty policy or limit stands for the first. */
  usage: {
    policy: '',
    limit: '',
    period: 'current',
    date: '',
    sort: 'used',
    /** @type {Target | undefined} */
    target: undefined,
  },
};

/** @type {Map<string, string>} The keys with overrides that this page has seen, by fingerprint. Nodes keep them only under store_keys. */
export const overriddenKeys = new Map();

export const period = () => `the last ${windows[selected.window]}`;

/** @param {Record<string, string>} query */
const loadTop = (query) => call(`../v1/top?${new URLSearchParams({ window: selected.window, ...query })}`);

/** @type {Feed<Caller>} A reload of the node's configuration can change a token's role. */
export const caller = new Feed(() => call('api/caller'), 5000);

/** @param {Action} action The page offers only what the node would permit. */
export const may = (action) => Boolean(caller.data?.may.includes(action));

/** @param {string[]} names Returns the query for the selected window, with the series of only these policies. */
const withSeriesOf = (names) => new URLSearchParams([...names.map((name) => ['policy', name]), ['window', selected.window]]);

/** A query without any name would select the first page. */
const noPolicy = [''];

/** @param {unknown[]} [list] Returns how often to poll a list: every 5 s for each 200 elements, but at least once a minute. */
const intervalFor = (list = []) => Math.min(5000 * Math.max(1, list.length / 200), 60_000);

/** @returns {Promise<Report>} */
async function loadActivity() {
  /** @type {Caller} */
  const { may: actions } = caller.data ?? (await call('api/caller'));
  // A POST also gets the names of one-line limits, and needs the right to read.
  return call(`api/activity?${withSeriesOf(noPolicy)}`, actions.includes('read') ? {} : undefined);
}

export const activity = new Feed(loadActivity, 1000);

/** @type {Feed<{nodes: DemoNode[]}>} */
export const demo = new Feed(() => call('api/demo'), 1000);

/** @type {Feed<{policies: Policy[]}>} */
export const policies = new Feed(() => call('../v1/policies'), (data) => intervalFor(data?.policies));

/** @type {Feed<{policies: Policy[]}>} The node asks every member for these. */
export const inlinePolicies = new Feed(() => call('../v1/policies/inline'), 15_000);

/** @type {Feed<{policies: PolicyUse[]}>} The one-line limits that had traffic, the busiest first. It needs the right to read. */
export const inlineActivity = new Feed(() => call(`api/inline?${withSeriesOf(noPolicy)}`, {}), 2000);

/** A name has up to 70 characters, and proxies refuse a URL above a few kilobytes. */
const namesPerRequest = 40;

/** @returns {Promise<Map<string, PolicyUse | undefined>>} */
async function loadTraffic() {
  const { shown } = selected;
  /** @type {Map<string, PolicyUse | undefined>} */
  const uses = new Map(shown.map((name) => [name, undefined]));
  /** @type {(path: string, names: string[], body?: object) => Promise<void>} */
  async function load(path, names, body) {
    for (let i = 0; i < names.length; i += namesPerRequest) {
      /** @type {{policies: PolicyUse[]}} */
      const answer = await call(`${path}?${withSeriesOf(names.slice(i, i + namesPerRequest))}`, body);
      for (const use of answer.policies) {
        if (use.series) uses.set(use.name, use);
      }
    }
  }
  await load('api/activity', shown.filter((name) => !isInline(name)));
  await load('api/inline', shown.filter(isInline), {});
  return uses;
}

/** The use of each of selected.shown, with its series. The nodes record a step every two seconds. */
export const traffic = new Feed(loadTraffic, 2000);

/** @type {Feed<Top>} */
export const topFew = new Feed(() => loadTop({ limit: '5' }), 2000);

/** @type {Feed<Top>} */
export const top = new Feed(() => loadTop(selected.policy ? { policy: selected.policy } : {}), 2000);

/** @type {Feed<{overrides: Override[]}>} */
export const overrides = new Feed(() => call('../v1/overrides'), (data) => intervalFor(data?.overrides));

/** @returns {Promise<Findings>} */
async function loadFindings() {
  const { policy = '', key = '' } = selected.target ?? {};
  /** @param {string} name */
  const peek = (name) => call('../v1/peek', { policy: name, key: pastedKey(key), ...selected.assumptions.get(name) });
  if (policy && !may('read')) return { policies: [{ policy, counters: await peek(policy) }] };

  /** @type {Why} */
  const why = await call('../v1/why', { key, policy: policy || undefined });
  for (const finding of why.policies) {
    // Only a peek takes a tier or counts.
    if (selected.assumptions.has(finding.policy)) finding.counters = await peek(finding.policy);
  }
  const stillSelected = selected.target?.key === key; // not after signing out
  if (stillSelected && !isFingerprint(pastedKey(key))) rememberOverrides(why, pastedKey(key));
  return why;
}

/** @type {(why: Why, key: string) => void} */
function rememberOverrides(why, key) {
  const own = why.policies.filter((finding) => !finding.shared);
  for (const { fingerprint, network } of own.flatMap((finding) => finding.overrides)) {
    if (!network) overriddenKeys.set(fingerprint, key);
  }
}

export const findings = new Feed(loadFindings, 5000);

/** @param {string} name A policy's name. */
export const isInline = (name) => name.startsWith('inline:');

/** @param {string} name */
export const policyNamed = (name) => (isInline(name) ? inlinePolicies : policies).data?.policies.find((policy) => policy.name === name);

/**
 * describeLabel explains a name that appears among the policies but is none. The keys under such
 * a name cannot be looked up, reset or overridden. For a policy's name, it returns ''.
 * @param {string} name
 */
export function describeLabel(name) {
  if (name === 'inline') return 'The traffic of all one-line limits, and of other limits that callers send with their checks.';
  if (name === 'redis:counter') return 'Counters of Redis clients. After INCR, the client decides, so only INCREX shows denials.';
  if (name === 'redis:script') return 'Lua scripts of Redis clients. A script that ran counts as allowed, whatever it replied.';
  if (name === 'redis:throttle') return 'CL.THROTTLE commands of Redis clients.';
  if (name === 'envoy:') return 'Requests from Envoy for a domain that has no rules. All are allowed.';
  return name.startsWith('envoy:') ? 'Requests from Envoy for this domain.' : '';
}

/** @param {keyof typeof windows} window */
export function selectWindow(window) {
  selected.window = window;
  for (const feed of [activity, inlineActivity, traffic, top, topFew]) feed.refresh();
  redraw();
}

/** @param {string} policy */
export function selectPolicy(policy) {
  selected.policy = policy;
  top.restart();
}

/** @param {string[]} names */
export function selectShown(names) {
  const before = new Set(selected.shown);
  const hasNewName = names.some((name) => !before.has(name));
  selected.shown = names;
  if (hasNewName) traffic.refresh();
}

/** @param {Target} target */
export function selectTarget(target) {
  selected.target = target;
  selected.assumptions.clear();
  findings.restart();
}

/** @type {(policy: string, change: Assumptions) => void} */
export function assume(policy, change) {
  selected.assumptions.set(policy, { ...selected.assumptions.get(policy), ...change });
  findings.refresh();
}

/** @param {Partial<typeof selected.usage>} change */
export function selectUsage(change) {
  Object.assign(selected.usage, change);
  redraw();
}

/**
 * useToken signs in, or out if the token is empty. It drops all that the earlier token has shown, because
 * the new one may have another scope.
 * @param {string} value
 */
export function useToken(value) {
  token.set(value);
  selected.shown = [];
  selected.policy = '';
  selected.target = undefined;
  selected.usage.target = undefined;
  overriddenKeys.clear();
  for (const feed of [caller, activity, demo, policies, inlinePolicies, inlineActivity, traffic, topFew, top, overrides, findings]) feed.restart();
}
