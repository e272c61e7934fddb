// Package usage lists what the keys of a policy have used, and erases keys. docs/reference/billing.md#usage
// states the rules.
//
// The node that is asked turns the query into a selection (query.go), and asks all owners for a range
// of partitions (gather.go). Each answers for those of which it has the complete counts (read.go). The
// node goes on only when every partition of the range has an answer, so a list is never short.
//
// An owner takes the name, unit, time zone and retention of a closed period from the descriptions that its
// ledger has stored (history.go), so a later configuration does not change the row.
//
// Rows have a fixed order that does not depend on their owner, and a cursor is a place in that order
// (cursor.go). So no node keeps anything between two pages, and a handoff repeats or skips no row.
//
// A list is not a snapshot: rows that are not final are read at different times.
package usage
