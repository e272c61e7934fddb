// Package nodetable creates counter tables in the mode that nodes run.
//
// The mode decides what a full table does, how logs are stored, and what an encoded state contains.
// So tests, simulators and benchmarks also get their tables here. A test in the root package lists
// the files that may call [limiter.NewTable] themselves.
package nodetable
