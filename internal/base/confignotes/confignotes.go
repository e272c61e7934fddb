// Package confignotes gives "murmurate config validate" the notes on a configuration, which are not
// part of the API of package config.
//
// A note explains a valid setting whose effect may surprise. Unlike a warning, it does not fail
// --strict, and a node does not log it.
package confignotes

// Of returns the notes on the last valid configuration that a watch has loaded. Package config
// sets it to a func(*config.Watch) []config.Fault, a type that cannot be named here without an import cycle.
var Of any
