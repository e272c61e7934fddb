// Package replay runs logged requests through a configuration's policies, and reports
// what a node would have admitted and denied.
//
// A [Replay] takes records in time order. For each configuration, a matcher finds the
// policies that apply to the record, and an engine charges a limiter.Table at the record's time,
// in the steps that a node takes for a request to /gateway. The outcome is added to the totals
// of its policies, to a timeline, and to a table of clients that both configurations share.
// [Replay.Report] turns these into a [Report], which renders as text, JSON or HTML.
//
// Memory grows with the number of clients and of live counters, not with the number of
// requests. The package reads no clock and opens no file or socket, and equal input gives
// an equal report.
//
// A replay is that of one healthy node whose counters start empty. It does not know the
// overrides that were set at run time, or how clients would have reacted to a denial.
package replay
