package cluster

import (
	"errors"
	"fmt"

	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/timing"
)

// DefaultEvictAfter is how long a member may be unreachable before the others evict it.
const DefaultEvictAfter = timing.EvictAfter

// MaxOverrides is how many overrides can be in force. There can be more after a network split in
// which both sides set some.
//
// A policy can add one only while it has fewer than there is still room for. So one policy can have
// half of them, and leaves the rest to the others.
const MaxOverrides = 20_000

// MaxOverrideBytes bounds the value of an override.
const MaxOverrideBytes = 8 << 10

// The errors of setting an override.
var (
	// ErrOverridesFull means that the cluster or the policy has no room for another override; see MaxOverrides.
	ErrOverridesFull = fmt.Errorf("%w: %d overrides that were set at run time are in force, which is the maximum: remove some, let them expire, or move lasting ones to the configuration", resources.ErrOverridesFull, MaxOverrides)
	// ErrOverridesClosed means that the overrides are closed. A node returns murmurate.ErrClosed
	// instead.
	ErrOverridesClosed = errors.New("the overrides are closed")
)
