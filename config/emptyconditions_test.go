package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

// emptyConditions are empty conditions, with the path of the error. Those with an optional
// placeholder load, with a warning about that path.
var emptyConditions = func() map[string]string {
	all := make(map[string]string)
	add := func(form, path string, values ...string) {
		for _, value := range append(values, "", "null", "'${UNSET:-}'", "'${EMPTY:-}'") {
			all[fmt.Sprintf(form, value)] = path
		}
	}
	for _, name := range []string{"host", "path", "path_regex"} {
		add(name+": %s", name, "''")
	}
	for _, name := range []string{"hosts", "paths", "cidrs"} {
		add(name+": %s", name, "['${UNSET:-}']")
	}
	add("cidr: %s", "cidr")
	add("method: %s", "method", "[]", "['${UNSET:-}']")
	for _, name := range []string{"header", "query", "attribute"} {
		add(name+": [{name: A, value: %s}]", name+"[0].value", "''")
		add(name+": {name: A, value: %s}", name+"[0].value")
		for _, list := range []string{name, name + "_regex"} {
			all[list+": "] = list
			all[list+": []"] = list
		}
	}
	all["header: [{name: A, regex: '^${EMPTY}'}]"] = "header_regex[0].regex"
	all["path: '${EMPTY}/**'"] = "path"
	all["path: [/a, '/${EMPTY}*']"] = "paths[1]"
	return all
}()

func loadPolicy(t *testing.T, settings string) (*Config, error) {
	t.Helper()
	text := "policies: [{name: p, limits: [{algorithm: sliding_log, rate: 1/min}], " + settings + "}]"
	return load(readDocument("c.yaml", []byte(text)), Source{Env: []string{"EMPTY="}, ExpandEnv: true}, newFiles())
}

func isOptional(settings string) bool { return strings.Contains(settings, ":-}") }

func wantEmptyError(t *testing.T, err error, what, path string) {
	t.Helper()
	faults, ok := errors.AsType[*Faults](err)
	if !ok || len(faults.List) != 1 {
		t.Errorf("%s: got %v, want one error", what, err)
	} else if f := faults.List[0]; !strings.HasPrefix(f.Path, path) || !strings.Contains(f.Detail, "is empty") || f.Line == 0 {
		t.Errorf("%s: got %v, want that %s is empty", what, f, path)
	}
}

func wantEmptyWarning(t *testing.T, c *Config, what, path string) {
	t.Helper()
	if w := c.Warnings(); len(w) != 1 || !strings.HasPrefix(w[0].Path, path) || !strings.Contains(w[0].Detail, "is empty") || w[0].Line == 0 {
		t.Errorf("%s: got the warnings %v, want one that %s is empty", what, w, path)
	}
}

func TestEmptyConditionNeverWidensAnExemption(t *testing.T) {
	t.Parallel()
	kept := []policy.Exemption{{CIDR: "10.0.0.0/8"}}
	for condition, path := range emptyConditions {
		beside := "query: [{name: q}]"
		if strings.HasPrefix(condition, "query") {
			beside = "method: [GET]"
		}
		c, err := loadPolicy(t, "exempt: [{"+beside+", "+condition+"}, {cidr: 10.0.0.0/8}]")
		if !isOptional(condition) {
			wantEmptyError(t, err, condition, "policies[0].exempt[0]."+path)
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", condition, err)
			continue
		}
		wantEmptyWarning(t, c, condition, "policies[0].exempt[0]."+path)
		if set, err := c.PolicySet(); err != nil || !reflect.DeepEqual(set.Policies()[0].Exempt, kept) {
			t.Errorf("%s: the exemptions are %+v, %v", condition, c.Policies[0].Exempt, err)
		}
	}
}

func TestEmptyConditionInAMatch(t *testing.T) {
	t.Parallel()
	cases := map[string]string{
		"match: ": "match", "match: {}": "match", "tiers: {by: '', sets: []}": "tiers.by",
		"overrides: [{key: , cidr: 10.0.0.0/8, blocked: true}]":      "overrides[0].key",
		"overrides: [{key: a, key_prefix: '', blocked: true}]":       "overrides[0].key_prefix",
		"overrides: [{key: a, cidr: '${UNSET:-}', unlimited: true}]": "overrides[0].cidr",
	}
	for condition, path := range emptyConditions {
		cases["match: {"+condition+"}"] = "match." + path
	}
	for settings, path := range cases {
		c, err := loadPolicy(t, settings)
		switch {
		case !isOptional(settings) && settings != "match: {}":
			wantEmptyError(t, err, settings, "policies[0]."+path)
		case err != nil:
			t.Errorf("%s: %v", settings, err)
		default:
			wantEmptyWarning(t, c, settings, "policies[0]."+path)
		}
	}
}

func TestEmptyConditionsThatAreErrors(t *testing.T) {
	t.Parallel()
	for _, condition := range []string{
		"path: []", "path: {}", "path: ['']", "path: [/a, null]", "path: '${UNSET}'", "path: '${EMPTY}'", "host: []", "cidr: []",
		"method: ''", "method: [GET, '${UNSET:-}']", "header: {}", "header: [{}]", "header: [null]", "header: ''",
		"header: [{name: }]", "header: [{name: A, regex: }]", "header: [{name: A, value: []}]", "header: [{name: A, value: {}}]",
	} {
		for _, form := range []string{"match: {query: [{name: q}], %s}", "exempt: [{query: [{name: q}], %s}]"} {
			if _, err := loadPolicy(t, fmt.Sprintf(form, condition)); err == nil {
				t.Errorf(form+" loads", condition)
			}
		}
	}
}

func TestEmptyVariableNeverWidensAnOverride(t *testing.T) {
	t.Parallel()
	_, err := loadPolicy(t, "key: [header:K], overrides: [{key_prefix: 'header:k=${EMPTY}', unlimited: true}, {key: b, blocked: true}]")
	wantEmptyError(t, err, "a prefix", "policies[0].overrides[0].key_prefix")
}

func TestExemptionThatMatchesAnythingWarns(t *testing.T) {
	t.Parallel()
	for condition, warns := range map[string]bool{
		"header: [{name: A, regex: '^${EMPTY:-}'}]": true,
		"query: [{name: A, regex: '.*'}]":           true,
		"path_regex: '^'":                           true,
		"header: [{name: A, regex: '^(a|)$'}]":      false,
	} {
		c, err := loadPolicy(t, "exempt: [{"+condition+"}]")
		if err != nil || strings.Contains(fmt.Sprint(c.Warnings()), "matches every") != warns {
			t.Errorf("%s: got the warnings %v (%v)", condition, c.Warnings(), err)
		}
	}
}

func TestOmittedConditionsDoNotWarn(t *testing.T) {
	t.Parallel()
	c, err := loadPolicy(t, "match: {header: [{name: A}], case_sensitive: }, overrides: [], "+
		"exempt: [{header: [{name: B}], path: '${UNSET:-}/health'}]")
	if err != nil || c.Warnings() != nil || len(c.Policies[0].Exempt) != 1 {
		t.Errorf("got %+v, %v", c, err)
	}
}

func TestEmptyExemptionInEveryFormat(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"p.yaml": "name: p\nlimits: [{algorithm: sliding_log, rate: 1/min}]\nexempt:\n  - header:\n      - name: X-Internal\n        value:\n",
		"p.json": `{"name": "p", "limits": [{"algorithm": "sliding_log", "rate": "1/min"}], "exempt": [{"method": []}]}`,
		"p.toml": "name = 'p'\nlimits = [{algorithm = 'sliding_log', rate = '1/min'}]\n[[exempt]]\nmethod = ['GET']\npath = ''\n",
	} {
		_, err := Load(Source{Env: []string{"MURMURATE_POLICIES_DIR=" + filepath.Dir(write(t, name, text))}})
		wantEmptyError(t, err, name, "exempt[0].")
	}
}
