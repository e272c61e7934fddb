package rules

import (
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/policy"
)

// Config is one file or xDS resource as written. [New] checks it.
type Config struct {
	// Source names the file or resource in errors.
	Source      string
	Domain      string
	Descriptors []Descriptor
	// Warnings are passed on to [Set.Warnings].
	Warnings []Problem
	// Line is that of the domain. Lines count from 1, and are 0 outside files.
	Line int
}

// Descriptor is an entry of a descriptors list.
type Descriptor struct {
	Key, Value     string
	RateLimit      *RateLimit
	Descriptors    []Descriptor
	ShadowMode     bool
	QuotaMode      bool
	ShareThreshold bool
	Metadata       map[string]any
	Line           int
}

// RateLimit is a rate_limit block.
type RateLimit struct {
	Unit            string
	RequestsPerUnit uint32
	// UnitMultiplier is 0 if it is not set.
	UnitMultiplier uint32
	Unlimited      bool
	Name           string
	Replaces       []string
	// Algorithm and Burst are Murmurate's extension.
	Algorithm string
	Burst     uint32
	// Line is that of the block, and UnitLine that of its unit.
	Line, UnitLine int
}

// Options say how configs are combined and reported.
type Options struct {
	// MergeDomains lets several configs have the same domain, as upstream's
	// MERGE_DOMAIN_CONFIG does. Their top-level descriptors must differ.
	MergeDomains bool
	// HideValues keeps the values of all descriptors out of labels, errors and warnings. Without it,
	// only credentials are hidden.
	HideValues bool
	// Room, unless it is nil, bounds the memory. Files that do not fit in it are an error.
	Room *resources.Room
}

// hidden stands for the value of a descriptor.
const hidden = "(hidden)"

// show returns text that may be the value of a descriptor, as labels and problems may have it.
func (o Options) show(text string) string {
	if o.HideValues {
		return hidden
	}
	return text
}

// hasCredentials reports whether the values of a descriptor key are usually credentials.
func hasCredentials(key string) bool {
	// Envoy's generic_key action sends a constant from Envoy's own configuration, which names a route.
	return key != "generic_key" && policy.IsCredential(key)
}
