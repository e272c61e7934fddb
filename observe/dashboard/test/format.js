import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Calendar } from '../static/core/calendar.js';
import * as format from '../static/core/format.js';

export const formatTests = () => it('formats values at the edges of their units', () => {
  for (const [got, want] of [
    [format.latency(999.4), '999 µs'],
    [format.latency(999.6), '1 ms'],
    [format.latency(2_500_000), '2.5 s'],
    [format.percent(0), '0%'],
    [format.percent(0.00001), '<0.1%'],
    [format.percent(0.99999), '>99.9%'],
    [format.percent(1), '100%'],
    [format.rate(1 / 30), '0.033/s'],
    [format.rate(12_345), '12.3K/s'],
    [format.count(999_999), '999,999'],
    [format.duration(1), '1 s'],
    [format.duration(59_001), '1 min'],
    [format.duration(86_400_000 + 60_000), '1 d'],
    [format.ago(0, 119_000), '1 min ago'],
    [format.limitText({ algorithm: 'quota', count: 5e6, period: 'month', unit: 'tokens' }), '5M tokens/month'],
    [format.limitText({ algorithm: 'token_bucket', count: 10, period: '1m', burst: 20 }), '10/min, burst 20'],
    [format.limitText({ algorithm: 'token_bucket', count: 1249.5, period: '1h', unit: 'usd', burst: 0.000105 }), '1,249.50 USD/h, burst 0.000105'],
    [format.money(0, 'eur'), '0.00 EUR'],
    [format.money(100, 'usd'), '0.0001 USD'],
    [format.money(999_999_999_999_999, 'usd'), '999,999,999.999999 USD'],
    [format.amount('9223372036854.775807', 'usd'), '9,223,372,036,854.775807 USD'],
    [format.amount('1200', 'usd'), '1,200.00 USD'],
    [format.price('1.5e-07', 'usd'), '0.00000015 USD'],
    [format.price('$0.04', 'usd'), '$0.04'],
    [format.inDays('9600h'), '400 days'],
    [format.inDays('1h30m'), '1h30m'],
    [new Calendar('Not/Known').zone, 'UTC'],
    [format.bytes(1), '1 kB'],
    [format.bytes(12_340_000), '12.3 MB'],
    [format.startText({ count: 5, period: 'week', anchor: 7 }), 'starts on Sunday'],
    [format.sentence('expires_in: needs a unit'), 'expires_in: needs a unit.'],
    [format.sentence('there is no policy'), 'There is no policy.'],
  ]) {
    assert.equal(got, want);
  }
});
