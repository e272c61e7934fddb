// Package configfile parses YAML, JSON and TOML into one tree that keeps line
// numbers.
//
// [Parse] decodes the text, picks the format and runs that format's library.
// It resolves YAML aliases and merges, so the caller sees only maps, lists and
// scalars. Scalars stay text, because only the caller knows their types. The
// package knows nothing about settings, and leaves it to the caller to report
// a key that a YAML or JSON map repeats.
package configfile
