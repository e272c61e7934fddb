import type { components } from './openapi.js';

export type { components, paths } from './openapi.js';

type Schemas = components['schemas'];
type Strings = Record<string, string | undefined>;

/** What is known about a request. Other names are your own attributes. An undefined value is left out. */
export interface Attributes {
  ip?: string | undefined;
  method?: string | undefined;
  host?: string | undefined;
  path?: string | undefined;
  query?: Strings | undefined;
  headers?: Strings | undefined;
  cookies?: Strings | undefined;
  [name: string]: string | number | boolean | Strings | undefined;
}

/** Replaces the generated type of attributes, which rejects values such as Express's `req.ip`. */
type Body<T> = {
  [K in keyof T]: K extends 'attributes' ? ([T[K]] extends [undefined] ? undefined : Attributes) : T[K];
};

export type Check = Body<Schemas['Check']>;
export type Acquisition = Body<Schemas['Acquisition']>;
export type Pause = Body<Schemas['Pause']>;
export type Peek = Body<Schemas['Peek']>;
export type Reset = Body<Schemas['Reset']>;
export type Adjustment = Body<Schemas['Adjustment']>;
export type Erasure = Body<Schemas['Erasure']>;
export type UsageRow = Schemas['UsageRow'];
export type Limit = Schemas['Limit'];
export type PolicyReset = Schemas['PolicyReset'];
export type Problem = Schemas['Problem'];

/** What a request costs: `cost`, or named `costs` and `amounts` of money, such as `{ usd: '0.25' }`. */
export type Charge =
  | { cost: number; costs?: undefined; amounts?: undefined }
  | { cost?: undefined; costs?: Record<string, number> | undefined; amounts?: Record<string, string> | undefined };

type Nothing = null | undefined;

/** A charge as the middleware accepts it. What is null or undefined is ignored. */
export type ChargeInput =
  | { cost: number | Nothing; costs?: Nothing; amounts?: Nothing }
  | {
      cost?: Nothing;
      costs?: Record<string, number | Nothing> | Nothing;
      amounts?: Record<string, string | number | Nothing> | Nothing;
    };

/** What a provider's response says about its cost. The node reads it. */
interface ProviderUsage {
  /** The usage object of OpenAI, Anthropic, Gemini, Bedrock, LangChain or the Vercel AI SDK, as the SDK returns it. */
  usage?: object | Nothing;
  /** The model that answered. It selects the prices, in place of the name that the check gave. */
  model?: string | Nothing;
  /** True until the final counts. If those never come, each limit is charged the higher of its estimate and the report. */
  partial?: boolean | Nothing;
  cost?: undefined;
}

/** One finished call to a model, in a request that makes several. */
export interface ModelCall {
  /** Required. The type allows for the SDKs that declare it as optional. */
  usage?: object | Nothing;
  /** Without it, the prices of the check apply. */
  model?: string | Nothing;
}

/** The real costs of a request. Named costs replace those of the same name from `usage`. */
export type Report = (ChargeInput & { usage?: Nothing }) | (ProviderUsage & Omit<ChargeInput, 'cost'>);

/** A receipt with its real costs. The generated type of `usage` alone would reject the SDKs' interfaces. */
export type Settlement =
  | Schemas['Settlement']
  | (Pick<Schemas['Settlement'], 'receipt' | 'costs' | 'amounts' | 'skip_unpriced'> &
      ProviderUsage &
      ({ usage: object | Nothing } | { usage_events: object[] } | { calls: ModelCall[] }));

/** Selects the rows of a list of usage. */
export interface UsageQuery {
  policy: string;
  /** Selects one key. */
  key?: string | undefined;
  /** Selects one of the policy's limits. */
  name?: string | undefined;
  /** `current`, `previous`, `all`, a month such as `2026-11`, a day or a time. Default: `all` with a key, or else `current`. */
  period?: string | undefined;
  /** Selects all periods that have ended, at this time or later. A string is an RFC 3339 time, or a day in UTC. */
  ended_since?: Date | string | undefined;
  /** Leaves out the rows that are within their limit. */
  only_excess?: boolean | undefined;
  /** Lists only the `page_size` highest rows. */
  sort?: 'used' | 'percent' | undefined;
  /** The most rows in one request. Default: 1,000. */
  page_size?: number | undefined;
}

/** A node's decision, or that of the client's failure mode. */
export type Decision = Omit<Schemas['Decision'], 'cache_ms'> & {
  /** Why no node decided. Present only if the client's failure mode did. */
  error?: Error;
};
