// Package localcount decides the checks of a Go client in its own process while no node answers.
//
// While nodes answer, [Counters.Follow] copies their decisions into a table, so that an outage does
// not give every key a new limit. During an outage, [Counters.Decide] charges that table. The receipts
// and leases that it hands out name entries in memory, and [Counters.Do] settles, renews and releases them.
//
// Each process admits the whole limit, and nothing is reported to the nodes afterwards. The client
// chooses which policies may be counted in this way.
package localcount
