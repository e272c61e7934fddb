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
// A [Watch] detects changes to the files and reloads them. It starts no
// goroutine: the caller polls [Watch.Changed].
//
// Load reads the files that the configuration names, such as certificates and
// secrets, and changes nothing. It does not check that this machine can listen
// on the addresses, join the cluster or open the data directory.
package config
