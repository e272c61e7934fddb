package main

import (
	"strings"
	"testing"
)

func TestUnknownCommandSuggestsTheRightOne(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"run":                    "serve",
		"run --config a.yaml":    "serve",
		"Start":                  "serve",
		"status":                 "doctor or members",
		"validate":               "config validate",
		"validate a.yaml":        "config validate",
		"diff a.yaml":            "config diff",
		"evict n1":               "members evict",
		"config check":           "validate",
		"config show":            "print",
		"override delete k":      "rm",
		"help start":             "serve",
		"rign":                   "ring",
		"validate --strict file": "config validate",
	} {
		var stdout, stderr strings.Builder
		code := run(strings.Fields(line), nil, &stdout, &stderr)
		if code != exitUsage || !strings.Contains(stderr.String(), "did you mean "+want+"?") {
			t.Errorf("%s: exit code %d and %q, want the suggestion %s", line, code, &stderr, want)
		}
	}
}

func TestSynonymsNameCommands(t *testing.T) {
	t.Parallel()
	root := newRoot(&shell{})
	for name := range synonyms {
		if c, _, err := root.Find(strings.Fields(name)); err != nil || c.CommandPath() != "murmurate "+name {
			t.Errorf("there is no command %q", name)
		}
	}
}
