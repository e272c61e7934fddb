package upgrade

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// A node of either version knows the cost of a call that the other has denied.
func TestDeployWhyAdmitsACostlyCallBesideTheLastRelease(t *testing.T) {
	harness.Deployment(t)
	const policies = `
policies:
  - {name: budget, limits: [{algorithm: quota, rate: 10/year, unit: usd}]}
  - {name: quota, limits: [{algorithm: quota, rate: 1000/year}]}
  - {name: rate, limits: [{algorithm: token_bucket, rate: 1000/day}]}
`
	setup := func(name string) harness.Setup {
		s := harness.Configured(t, fmt.Sprintf("node: {data_dir: %q}%s", t.TempDir(), policies))
		s.Name = name
		return s
	}
	first := setup("old")
	first.Program = harness.BuildCommit(t, harness.LastRelease)
	old := harness.Start(t, first)
	second := setup("new")
	second.Args = append(second.Args, "--join", old.Gossip)
	upgraded := harness.Start(t, second)
	for _, n := range []*harness.Node{old, upgraded} {
		n.Eventually("have two members", func() bool { return n.Active() == 2 })
	}

	calls := map[string]string{
		"money":           `"policy":"budget","amounts":{"usd":"3"}`,
		"quota":           `"policy":"quota","cost":300`,
		"spent-quota":     `"policy":"quota","cost":500`,
		"above-the-quota": `"policy":"quota","cost":3000`,
		"rate":            `"policy":"rate","cost":300`,
		"one-line":        `"limit":{"name":"export","algorithm":"sliding_log","rate":"1000/day"},"cost":300`,
	}
	for _, denying := range []*harness.Node{old, upgraded} {
		for name, fields := range calls {
			key := name + "-at-" + denying.Name
			check := fmt.Sprintf(`{"key":%q,%s}`, key, fields)
			denying.Eventually("deny "+key, func() bool {
				_, answer := denying.Post("/v1/check", check)
				return answer["allowed"] == false && answer["source"] == "owner"
			})

			harness.WantOutput(t, old, []string{"why", key}, "it costs ", "!allowed:")
			output, _ := harness.Command(upgraded, "why", key)
			if strings.Contains(output, "allowed:") || !strings.Contains(output, "it costs ") {
				t.Errorf("%s is denied, but:\n%s", key, output)
			}

			_, command, found := strings.Cut(output, "\n  murmurate ")
			if !found {
				t.Fatalf("%s has no command:\n%s", key, output)
			}
			if result, code := harness.Command(upgraded, strings.Fields(command)...); code != 0 {
				t.Fatalf("%s: %s", command, result)
			}
			denying.Eventually("admit "+key+" after "+command, func() bool {
				status, _ := denying.Post("/v1/check", check)
				return status == http.StatusOK
			})
		}
	}
}
