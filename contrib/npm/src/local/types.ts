// A verdict carries these types and the local limit makes verdicts, so they cannot be in either file.
import type { Rate } from '../limit/rate.js';
import type { Entry, SlidingLog } from './slidinglog.js';

export interface NamedRate extends Rate {
  /** As in a node's decision. */
  name: string;
  /** Keeps the logs of different periods apart in their table. */
  keyPrefix: string;
}

/** The part of one rate in one request. */
export interface LocalCharge {
  rate: NamedRate;
  log: SlidingLog;
  units: number;
  /** Set once the units have been charged. */
  entry: Entry | undefined;
}
