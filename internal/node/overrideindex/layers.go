package overrideindex

import (
	"net/netip"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A layer is a record of its own, so that it expires without touching the override beneath
// it. Its subject is derived from the key's, and the key's names are in its Also.

// layerSubject is the subject of the layer of s. What it hashes is not valid UTF-8, so no
// key has the same fingerprint.
func layerSubject(identity cluster.Identity, policyName string, s limiter.Subject) limiter.Subject {
	return identity.Subject(policyName, "\xfe"+s.String())
}

// Base returns the first of entries that is not a layer, or nil.
func Base(entries []*Entry) *Entry {
	if i := slices.IndexFunc(entries, func(r *Entry) bool { return !r.Override.Layer }); i >= 0 {
		return entries[i]
	}
	return nil
}

// stack returns the first of the overrides of one name that has an effect, linked to
// those beneath it, or nil.
func (ix *Index) stack(entries []*Entry) *policy.CompiledOverride {
	i := slices.IndexFunc(entries, func(r *Entry) bool { return r.compiled != nil })
	if i < 0 {
		return nil
	}
	r := entries[i]
	if r.Record.Expires.IsZero() && !r.Override.Layer {
		return r.compiled
	}
	next := ix.stack(entries[i+1:])
	return r.compiled.Until(r.Record.Expires, func(client netip.Addr) *policy.CompiledOverride {
		if next != nil || r.value.Network == (networkSize{}) {
			return next
		}
		if t := ix.current.Load(); t != nil {
			return t.findByNetwork(r.value.Policy, client, r.value.Network.prefixBits-1)
		}
		return nil
	})
}
