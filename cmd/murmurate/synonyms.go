package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// synonyms has the words that other programs use for each command. They are only suggested, and never run it.
var synonyms = map[string][]string{
	"serve":           {"run", "start", "up", "server", "daemon", "agent", "join"},
	"members":         {"status", "info", "nodes", "peers", "cluster"},
	"doctor":          {"status", "diagnose"},
	"healthcheck":     {"ping", "ready"},
	"bench":           {"benchmark"},
	"top":             {"stats"},
	"peek":            {"get"},
	"reset":           {"clear"},
	"config validate": {"lint", "test", "check", "configtest"},
	"config print":    {"show", "dump", "view"},
	"override set":    {"add", "create", "block", "ban", "exempt"},
	"override list":   {"ls", "show"},
	"override rm":     {"remove", "delete", "unset", "unblock", "unban"},
	"members evict":   {"remove", "rm"},
}

// suggestions returns the commands below parent that word may stand for, as the words to type after parent.
// A command with that name or meaning is a better guess than one that is spelled like it.
func suggestions(parent *cobra.Command, word string) []string {
	word = strings.ToLower(word)
	var found []string
	for _, c := range descendants(parent) {
		name := strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
		if c.Name() == word || slices.Contains(synonyms[name], word) {
			found = append(found, strings.TrimPrefix(c.CommandPath(), parent.CommandPath()+" "))
		}
	}
	if len(found) == 0 {
		return parent.SuggestionsFor(word)
	}
	return found
}

// descendants returns the commands at every depth below parent.
func descendants(parent *cobra.Command) (all []*cobra.Command) {
	for _, c := range parent.Commands() {
		all = append(all, c)
		all = append(all, descendants(c)...)
	}
	return all
}
