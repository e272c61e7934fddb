// What the pages receive. "npm run lint" generates openapi.ts from httpapi/openapi.json.
import type { components } from './openapi.js';

type Schemas = components['schemas'];

export type Decision = Schemas['Decision'];
export type Explanation = Schemas['Explanation'];
export type Limit = Schemas['ConfiguredLimit'];
export type LimitResult = Schemas['LimitResult'];
export type Match = Schemas['Match'];
export type Override = Schemas['Override'];
export type Policy = Schemas['Policy'];
export type Problem = Schemas['Problem'];
export type Top = Schemas['Top'];
export type TopList = Top['denied'];
export type TopKey = TopList['keys'][number];
export type UsagePage = Schemas['UsagePage'];
export type UsageRow = UsagePage['rows'][number];
export type Why = Schemas['KeyReport'];
export type DeniedCall = NonNullable<Why['policies'][number]['denied_call']>;
export type Skipped = NonNullable<Why['skipped']>[number];
export type Denial = Why['policies'][number]['denials'][number];

/** Finding is what a look-up found in one policy. Without the right to read, it has only the counters. */
export type Finding = { policy: string } & Partial<Why['policies'][number]>;
export type Findings = { policies: Finding[] } & Partial<Omit<Why, 'policies'>>;

/** UsageQuery has the parameters of GET /v1/usage. `name` is that of a limit. */
export interface UsageQuery {
  policy: string;
  name: string;
  period: string;
  key?: string;
  sort?: string;
  page_size?: string;
  cursor?: string;
}

/** Change is an element of an override's `changes`. The generated type is a union, whose fields cannot be read. */
export interface Change {
  name?: string;
  rate?: string;
  burst?: number;
  unit?: string;
}

/** Explained is the answer to a check with ?explain=1. */
export type Explained = (Decision | { error: Problem }) & { explain?: Explanation[] };

/** Target is a key to act on. `key` is what the API gets, and `label` what the user sees. */
export interface Target {
  policy: string;
  key: string;
  label: string;
}

/** Assumptions are what a key does not show about its requests, so the user gives them. */
export interface Assumptions {
  tier?: string;
  counts?: Record<string, number | string>;
}

/** Action is a right that a role can have. */
export type Action = 'view' | 'check' | 'read' | 'support' | 'manage' | 'operate';

/** Caller is the answer to GET /ui/api/caller. */
export interface Caller {
  name: string;
  role: string;
  policies?: string[];
  may: Action[];
  admin_elsewhere?: boolean;
}

/** Report and its parts mirror observe/dashboard/report.go. */
export interface Report {
  now: number;
  self: string;
  demo: boolean;
  problems: { severity: Severity; summary: string; detail: string }[];
  start: number;
  step_ms: number;
  total: Series;
  latency: { p50_us: Values; p99_us: Values; window_p50_us: number | null; window_p99_us: number | null };
  policies: PolicyUse[];
  denials: Denials[];
  members: Member[];
  events: { time: number; severity: Severity; member: string; message: string }[];
}

export type Severity = 'info' | 'warning' | 'critical';

/** Values has one element for each step of a report, or null if nothing was recorded. */
export type Values = (number | null)[];

export interface Series {
  admitted: Values;
  denied: Values;
  shadow_denied: Values;
  errors: Values;
}

export interface PolicyUse {
  name: string;
  shadow: boolean;
  /** Only the policies that the request has selected have one. */
  series?: Series;
  limits: { name: string; denied: number }[];
}

export interface Denials {
  policy: string;
  limit: string;
  reason?: 'blocked' | 'paused';
  shadow: boolean;
  checks: number;
}

export interface Member {
  id: string;
  address: string;
  zone: string;
  role: string;
  version: string;
  state: 'joining' | 'active' | 'leaving' | 'down';
  owned: number;
  served_by?: Record<string, number>;
  reporting: boolean;
  listeners?: string[];
  started: number;
  keys: number;
  checks_per_second: number;
  handoffs_in: number;
  handoffs_out: number;
  pending_in: number;
  pending_out: number;
}

export interface DemoNode {
  name: string;
  running: boolean;
  killable: boolean;
}
