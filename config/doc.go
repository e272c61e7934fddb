// Package config reads the configuration of a node: flags, then environment,
// then file, then defaults.
//
// [Load] parses the file (YAML, JSON or TOML) into a tree with line numbers and
// decodes it into a [Config], following a schema derived from that type. Each
// file of policies_dir adds one policy. Environment variables and flags are
// parsed by the same rules, and viper lays them over the file's settings. Load
// then validates the result and returns all errors together as [*Faults], each
// with its file and line, variable or flag. Valid settings that are probably
// mistakes become [Config.Warnings].
//
// Load accepts any spelling that has one meaning, such as True, 1K, 15min or a
// single value in place of a list. It rejects unknown or repeated settings and
// ambiguous values, such as a duration without a unit. A null value or an empty
// environment variable counts as omitted. The names of settings, policies and
// limits are case-sensitive.
//
// A [Watch] loads a configuration again when a file of it has changed. It has
// neither goroutine nor clock: whoever owns it looks from time to time.
//
// Not promised: that what Load accepts can also be listened on, joined or
// opened by this machine. Load reads the files that the configuration names
// (certificates, secrets) and changes nothing.
package config
