package rules

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func loadHiding(t *testing.T, hide bool, descriptors string) (*Set, error) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "f.yaml"), "domain: d\ndescriptors:\n"+descriptors)
	set, err := NewWatch(dir).Load(Options{HideValues: hide})
	if err != nil { // the name of the directory has digits
		err = fmt.Errorf("%s", strings.ReplaceAll(err.Error(), dir, ""))
	}
	return set, err
}

func TestHiddenValuesStayOutOfLabels(t *testing.T) {
	set, err := loadHiding(t, true, `
- {key: api_key, rate_limit: &l {unit: day}}
- {key: api_key, value: s3cret, rate_limit: *l, descriptors: [{key: path, value: "/s3cret/*", rate_limit: *l}]}
- {key: api_key, value: other, rate_limit: {unit: day, name: partner}}
`)
	testkit.Must(t, err)
	for descriptor, want := range map[string]string{
		"api_key=x":                     "api_key",
		"api_key=s3cret":                "api_key_(hidden)",
		"api_key=s3cret path=/s3cret/1": "api_key_(hidden).path_(hidden)",
		"api_key=other":                 "partner",
	} {
		if rule, _ := Match(set.Domain("d"), entries(descriptor), nil); rule == nil || rule.Label != want {
			t.Errorf("%s matches %+v, want %s", descriptor, rule, want)
		}
	}
}

func TestHiddenValuesStayOutOfErrors(t *testing.T) {
	const secret = "31337"
	for _, descriptor := range []string{
		"{key: k, value: 31337}\n- {key: k, value: 31337}",
		"{key: k, value: 31337, rate_limit: {unit: eon}}",
		"{key: k, value: 31337, share_threshold: true}",
		"{key: k, value: 31337, descriptors: [{key: l, rate_limit: {unit: day, unlimited: true}}]}",
		"{key: k, value: 31337e9}",
		"{key: k, value: [31337, 2]}",
		"{key: k, value: {31337}}",
		"{key: k, value:31337}",
		"{key: k, value: *a31337}",
		"{key: k, value: &a31337 [*a31337]}",
		"{key: k, descriptors: '31337'}",
	} {
		if _, err := loadHiding(t, false, "- "+descriptor); err == nil || !strings.Contains(err.Error(), secret) {
			t.Errorf("%s: by default, got %v", descriptor, err)
		}
		if _, err := loadHiding(t, true, "- "+descriptor); err == nil || strings.Contains(err.Error(), secret) || !strings.Contains(err.Error(), "f.yaml") {
			t.Errorf("%s: with hidden values, got %v", descriptor, err)
		}
	}
}

func TestCredentialsAreAlwaysHidden(t *testing.T) {
	set, err := loadHiding(t, false, `
- {key: api_key, value: s3cret, rate_limit: &l {unit: day}, descriptors: [{key: path, value: /a, rate_limit: *l}]}
- {key: api_key, value: other, rate_limit: {unit: day, name: partner}}
- {key: Authorization, value: "Bearer s3*", rate_limit: *l}
- {key: generic_key, value: slowpath, rate_limit: {unit: day, name: slow}}
- {key: plan, value: pro, rate_limit: *l}
`)
	testkit.Must(t, err)
	var labels []string
	for _, rule := range set.Domain("d").rules {
		labels = append(labels, rule.Label)
	}
	const want = "api_key_(hidden) api_key_(hidden).path_/a partner Authorization_(hidden) generic_key_slowpath plan_pro"
	if got := strings.Join(labels, " "); got != want {
		t.Errorf("labels: %s", got)
	}

	for _, descriptor := range []string{
		"{key: api_key, value: 31337}\n- {key: api_key, value: 31337}",
		"{key: api_key, value: 31337, rate_limit: {unit: eon}}",
		"{value: 31337e9, key: api_key}",
		"{key: api_key, value: [31337, 2]}",
		"{key: api_key, value: {31337}}",
		"{key: api_key, value:31337}",
	} {
		if _, err := loadHiding(t, false, "- "+descriptor); err == nil || strings.Contains(err.Error(), "31337") {
			t.Errorf("%s: got %v", descriptor, err)
		}
	}
}
