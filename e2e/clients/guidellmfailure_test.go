package clients

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The examples that use the SDKs refund a call that the provider refuses, and stop at the budget.
func TestLLMGuideFailedCalls(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, block := range guideBlocks(t, "llm-budgets") {
		if block[1] != "sh" {
			continue
		}
		team := strings.Fields(block[2])[0]
		t.Run(team, func(t *testing.T) {
			servers := newGuideShell(t)
			servers.run("murmurate serve --config examples/llmsdk/murmurate.yaml &")
			servers.run("PORT=9000 go run ./examples/mockprovider &")
			wantFailure := func(prompt, cause string) {
				sh := newGuideShell(t)
				sh.ports = servers.ports
				out, err := sh.try(strings.TrimSpace(block[2]) + " " + team + " '" + prompt + "'")
				if err == nil || !strings.Contains(out, cause) {
					t.Fatalf("got %v, want a failure with %q:\n%s", err, cause, out)
				}
			}
			// The budget holds exactly one estimate.
			servers.run("murmurate override set " + team + " --policy llm --limit budget=0.021/month")
			wantFailure(" ", "400")
			wantFailure("one two three four", "the budget does not allow this call")
			awaitOutput(t, "...llm/budget 0.000102 0.020898...", func() string {
				return servers.run("murmurate quota " + team + " --policy llm")
			})
		})
	}
}
