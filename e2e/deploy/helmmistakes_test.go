package deploy

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestDeployHelmPrintsNoPattern checks that every pattern in the chart's schema is under "if",
// where Helm does not report it.
func TestDeployHelmPrintsNoPattern(t *testing.T) {
	harness.UntimedDeployment(t)
	var schema any
	testkit.Must(t, json.Unmarshal([]byte(harness.ReadFile(t, filepath.Join(chartDir, "values.schema.json"))), &schema))
	var search func(value any, path string)
	search = func(value any, path string) {
		for i, item := range (kubeValue{value}).list() {
			search(item.v, fmt.Sprint(path, "/", i))
		}
		for name, child := range (kubeValue{value}).fields() {
			_, isText := child.(string)
			switch {
			case name == "if", path == "/$defs" && name == "placeholder": // the references to it count
			case name == "pattern" && isText, child == "#/$defs/placeholder":
				t.Errorf("Helm would print the pattern at %s", path)
			default:
				search(child, path+"/"+name)
			}
		}
	}
	search(schema, "")
}

func TestDeployHelmExplainsMistakes(t *testing.T) {
	harness.UntimedDeployment(t)
	limit := func(settings string) string {
		return "config: {policies: [{name: a, limits: [{algorithm: fixed_window, " + settings + "}]}]}"
	}
	policy := func(settings string) string {
		return "config: {policies: [{name: a, limits: [{algorithm: token_bucket, rate: 1/s}], " + settings + "}]}"
	}
	const rate = "a rate such as 20/s, 100/15min or 10k/month"
	mistakes := []struct{ values, setting, hint string }{
		{limit("rate: 100/minuet"), "/config/policies/0/limits/0/rate", rate},
		{limit("rate: 100"), "/rate", rate},
		{limit("rate: '" + rate + "'"), "/rate", ""}, // the hint is not a value
		{"config: {policies: {name: a, limits: {algorithm: quota, rate: 9/dya}}}", "/config/policies/limits/rate", rate},
		{limit("count: 1O, period: 1s"), "/count", "a number such as 100"},
		{limit("count: -1, period: 1s"), "/count", "a number such as 100"},
		{limit("count: 1, period: fortnight"), "/period", "a period such as 10s"},
		{limit("count: 1"), "/limits/0", "missing property"},
		{limit("rate: 1/day, align: calender"), "/align", "epoch, calendar or first"},
		{limit("rate: 1/day, anchor: 32"), "/anchor", "a whole number from 1 to 31 or a weekday"},
		{limit("rate: 1/day, soft: maybe"), "/soft", "true or false"},
		{policy("key: [ip, 'heder:X-Key']"), "/key/1", "a source such as ip"},
		{policy("key: client"), "/key", "a source such as ip"},
		{policy("cooldown: 5"), "/cooldown", "a duration such as"},
		{policy("match: {path: login}"), "/match/path", "a path without a query"},
		{policy("match: {cidr: []}"), "/match/cidr", "a network such as"},
		{policy("deny_status: 200"), "/deny_status", "a whole number from 400 to 599"},
		{"config: {cluster: {deadline: 5 sek}}", "/config/cluster/deadline", "a duration such as"},
		{"config: {limiter: {max_keys: 1 million}}", "/config/limiter/max_keys", "a whole number"},
		{"persistence: {size: 1GB}", "/persistence/size", "a size such as 500Mi"},
		{"image: {digest: abc}", "/image/digest", "64 hexadecimal digits"},
		{"fullnameOverride: My.Name", "/fullnameOverride", "lower-case letters"},
		{"secret: {existingSecret: My_Keys}", "/secret/existingSecret", "lower-case letters"},
		{"metrics: {podMonitor: {interval: 15 s}}", "/interval", "a duration such as 15s"},
		{"grpc: {domains: {edge.json: a}}", "edge.json", "a file name such as edge.yaml"},
	}
	eachHelm(t, "template", func(t *testing.T, helm *helmCLI) {
		for _, m := range mistakes {
			_, err := helm.template(m.values, chartDir)
			if err == nil {
				t.Errorf("%s was accepted", m.values)
				continue
			}
			_, message, _ := strings.Cut(err.Error(), "murmurate:\n")
			isShort := len(message) < 500 && !strings.Contains(message, "pattern")
			if !isShort || !strings.Contains(message, m.setting+"'") || !strings.Contains(message, m.hint) {
				t.Errorf("%s: want a short message about %s with %q, got %v", m.values, m.setting, m.hint, err)
			}
		}
		// Other spellings stay valid.
		helm.render(limit("rate: 1.5k per Day, align: Calendar, soft: 'yes'"))
		helm.render(policy("key: 'lower(header:X-Key) | ip', cooldown: [1min, 1h], deny_status: '503'"))
	})
}
