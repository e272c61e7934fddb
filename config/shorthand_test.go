package config

import (
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

const shorthandFile = `
x-shared: &shared
  path: [/login, /signup*]
  host: [a.example, b.example]
  cidr: 10.0.0.0/8
  header: [{name: A, regex: "^secret-one"}, {name: B, value: b}]
  query: {name: q, regex: secret-two}
policies:
  - name: one
    match: *shared
    key: ["LOWER( Header: X-User ) | IP/24"]
    limits: [{algorithm: fixed_window, rate: 10/min, count_from: "Attr:Plan", max_count: 1k}]
    overrides: [{cidr: 192.0.2.0/24, blocked: true}]
  - name: two
    limits: [{algorithm: fixed_window, rate: 10/min}]
    exempt: [*shared, {cidr: [10.0.0.0/8, "::1/128"]}]
`

func loadText(text string) (*Config, error) {
	return load(readDocument("f.yaml", []byte(text)), Source{}, newFiles())
}

func TestMatchShorthand(t *testing.T) {
	t.Parallel()
	c, err := loadText(shorthandFile)
	if err != nil {
		t.Fatal(err)
	}
	want := policy.Match{
		Paths: []string{"/login", "/signup*"}, Hosts: []string{"a.example", "b.example"}, CIDRs: []string{"10.0.0.0/8"},
		Header:      []policy.Field{{Name: "B", Value: "b"}},
		HeaderRegex: []policy.RegexField{{Name: "A", Regex: "^secret-one"}}, QueryRegex: []policy.RegexField{{Name: "q", Regex: "secret-two"}},
	}
	if got := c.Policies[0].Match; !reflect.DeepEqual(got, want) {
		t.Errorf("match: %+v", got)
	}
	want.CIDRs = nil
	exempt := []policy.Exemption{{CIDR: "10.0.0.0/8", Match: want}, {CIDRs: []string{"10.0.0.0/8", "::1/128"}}}
	if got := c.Policies[1].Exempt; !reflect.DeepEqual(got, exempt) {
		t.Errorf("exempt: %+v", got)
	}
	set, _ := c.PolicySet()
	if got := set.Policies()[0].Counts; !reflect.DeepEqual(got, []policy.CountFrom{{From: "attr:Plan", Max: 1000}}) {
		t.Errorf("counts: %+v", got)
	}

	var printed strings.Builder
	if err := c.Print(&printed); err != nil || strings.Contains(printed.String(), "secret-") {
		t.Errorf("the expression of an exemption is shown (%v):\n%s", err, &printed)
	}
	if _, err := loadText(printed.String()); err == nil || !strings.Contains(err.Error(), "header_regex[0].regex: "+maskedSecret) {
		t.Errorf("a masked expression: %v", err)
	}
}

func TestMatchShorthandErrors(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		"match:\n    path:\n    - /a\n    - b":                              `f.yaml:7: policies[0].match.paths[1]: must begin with /`,
		"match:\n    header:\n    - {name: A}\n    - {name: B, regex: '('}": `f.yaml:7: policies[0].match.header_regex[0].regex: invalid regular expression`,
		"match: {header: [{name: A, regex: a, value: b}]}":                  `header_regex[0].value: unknown setting`,
		"match: {header: [{name: A, regex: }]}":                             `regex: is empty`,
		"match: {path: []}":                                                 `match.paths: is empty`,
		"match: {cidr: nine}":                                               `match.cidrs[0]: must be a network`,
		"overrides: [{key: k, limits: [{algorithm: fixed_window, rate: 1/s, count_from: 'attr:n'}]}]": `count_from: and max_count belong to a policy's own limits`,
	} {
		_, err := loadText("policies:\n- name: p\n  limits: [{algorithm: fixed_window, rate: 1/s}]\n  " + settings)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", settings, err, want)
		}
	}
}
