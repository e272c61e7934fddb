// Package syntax parses YAML, JSON and TOML into one tree that keeps line
// numbers.
//
// Applications do not need this package, and its names can change in any release.
//
// [Parse] decodes the text, picks the format and runs that format's library.
// It resolves YAML aliases and merges, so the caller sees only maps, lists and
// scalars. Scalars stay text, because only the caller knows their types. The
// package knows nothing about settings, and leaves it to the caller to report
// a key that a YAML or JSON map repeats.
//
// A tree takes many times the size of its text, even if the text is a log that
// was appended by mistake. [ParseWithin] watches the memory while the tree grows,
// and gives up before the process exceeds its limit.
package syntax
