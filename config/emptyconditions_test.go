package config

import (
	"bytes"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

// emptyConditions are conditions that load although they are empty, with the path of the warning.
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

func TestEmptyConditionInAMatchWarns(t *testing.T) {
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
		if c, err := loadPolicy(t, settings); err != nil {
			t.Errorf("%s: %v", settings, err)
		} else {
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
	c, err := loadPolicy(t, "key: [header:K], overrides: [{key_prefix: 'header:k=${EMPTY}', unlimited: true}, {key: b, blocked: true}]")
	if err != nil {
		t.Fatal(err)
	}
	wantEmptyWarning(t, c, "a prefix", "policies[0].overrides[0].key_prefix")
	if got := c.Policies[0].Overrides; len(got) != 1 || got[0].Key != "b" {
		t.Errorf("the overrides are %+v", got)
	}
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

func TestEmptyAudienceOfAnIssuerWarns(t *testing.T) {
	t.Parallel()
	text := "http: {jwt: {issuers: [{issuer: a, secret: a secret of sixteen bytes, audience: }]}}"
	c, err := load(readDocument("c.yaml", []byte(text)), Source{}, newFiles())
	if err != nil || !strings.Contains(fmt.Sprint(c.Warnings()), "is empty, so http.jwt.audience applies") {
		t.Errorf("got the warnings %v (%v)", c.Warnings(), err)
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
		c := mustLoad(t, Source{Env: []string{"MURMURATE_POLICIES_DIR=" + filepath.Dir(write(t, name, text))}})
		wantEmptyWarning(t, c, name, "exempt[0].")
		var printed bytes.Buffer
		if err := c.Print(&printed); err != nil || strings.Contains(printed.String(), "exempt") {
			t.Errorf("%s is printed with its exemption (%v):\n%s", name, err, &printed)
		}
	}
}
