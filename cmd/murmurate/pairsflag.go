package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// addPairs adds the entries of a flag, NAME=VALUE separated by commas, to a map that may be nil.
// usage is the error for an entry of another form.
func addPairs[M ~map[string]V, V any](pairs *M, s string, parse func(name, written string) (V, error), usage string) error {
	if *pairs == nil {
		*pairs = make(M)
	}
	for _, entry := range splitEntries(s) {
		name, written, ok := strings.Cut(entry, "=")
		name = strings.TrimSpace(name)
		if !ok || !policy.ValidName(name) {
			return errors.New(usage)
		}
		if _, twice := (*pairs)[name]; twice {
			return fmt.Errorf("%s is given twice", name)
		}
		value, err := parse(name, written)
		if err != nil {
			return fmt.Errorf("%s %w", name, err)
		}
		(*pairs)[name] = value
	}
	return nil
}

// splitEntries splits a flag at its commas. A digit continues a value, as in "usd=1,000.50" or
// "notify_at=80%,100%".
func splitEntries(s string) (entries []string) {
	for part := range strings.SplitSeq(s, ",") {
		startsWithDigit := strings.IndexAny(strings.TrimSpace(part), "0123456789") == 0
		if len(entries) > 0 && startsWithDigit {
			entries[len(entries)-1] += "," + part
		} else {
			entries = append(entries, part)
		}
	}
	return entries
}

// formatPairs writes pairs as addPairs reads them.
func formatPairs[V any](pairs map[string]V) string {
	var entries []string
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		entries = append(entries, fmt.Sprintf("%s=%v", name, pairs[name]))
	}
	return strings.Join(entries, ",")
}
