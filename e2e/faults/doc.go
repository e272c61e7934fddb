// Package faults tests what callers see while real nodes are restarted, killed, stalled, split,
// flooded and starved of CPU.
package faults
