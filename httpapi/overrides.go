package httpapi

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/web/restapi"
	"github.com/murmurate/murmurate/policy"
)

// ErrOverridesFull is returned by [Overrides] that cannot store another override.
var ErrOverridesFull = resources.ErrOverridesFull

// RuntimeOverride is an override that was set at run time. [policy.RuntimeOverride] has its fields.
type RuntimeOverride = policy.RuntimeOverride

// Overrides manages the overrides that are set at run time. A key may be given as its
// fingerprint. If an error is policy.ErrInput or ErrOverridesFull, nothing was changed; after
// any other error the result is unknown. It must be safe for concurrent use. *murmurate.Node
// implements it.
type Overrides interface {
	// SetOverride replaces the key's override with o, which has no Key or KeyPrefix. It lasts
	// for expiresIn or, if that is 0, until it is removed.
	SetOverride(policyName, key string, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error)
	// Override returns the key's current override, and whether there is one.
	Override(policyName, key string) (RuntimeOverride, bool, error)
	// RemoveOverride removes the key's override, and reports whether there was one.
	RemoveOverride(policyName, key string) (bool, error)
	// Overrides returns all stored overrides, sorted by policy and fingerprint. It includes
	// those of policies that do not exist.
	Overrides() []RuntimeOverride
}

// TargetOverrides is an optional interface of [Overrides], for overrides that are selected
// by the attributes of a request or by a network. With it the API serves POST
// /v1/overrides/set, /get and /remove, and uses it for keys too. The methods and their
// errors correspond to those of Overrides.
type TargetOverrides interface {
	SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error)
	TargetOverride(t policy.Target) (RuntimeOverride, bool, error)
	RemoveTargetOverride(t policy.Target) (bool, error)
}

// LayerOverrides is an optional interface of [TargetOverrides] that support
// policy.Override.Layer and Changes. Without it the API refuses both. With it, an override
// is a layer if policy.Override.IsLayer says so.
type LayerOverrides interface {
	// BaseOverride returns the override beneath a layer for t, if there is one. It has a Key,
	// KeyPrefix or CIDR only if it is in the configuration.
	BaseOverride(t policy.Target) (policy.Override, bool, error)
	// RemoveOverrideLayer removes only the newest layer of t, and reports whether there was one.
	RemoveOverrideLayer(t policy.Target) (bool, error)
}

// OverrideLister is an optional interface of [Overrides]. With it, a list of overrides shows
// the keys of policies with StoreKeys, and a list of one policy does not copy those of the others.
type OverrideLister interface {
	// ListOverrides returns the overrides of the wanted policies in the order of Overrides, with
	// the Key of those whose key it can find.
	ListOverrides(ctx context.Context, wanted func(policyName string) bool) []RuntimeOverride
}

// The server finds these by type assertion, so it must not ask for more methods.
var (
	_ restapi.TargetOverrides = TargetOverrides(nil)
	_ restapi.LayerOverrides  = LayerOverrides(nil)
	_ restapi.OverrideLister  = OverrideLister(nil)
)
