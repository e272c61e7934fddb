package transport

import (
	"crypto/tls"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Nodes in adjacent rounds of a rotation connect in both directions, and no others do.
func TestRotatingSecretTLS(t *testing.T) {
	t.Parallel()
	rotating := func(secret, secondary string) *tls.Config {
		config, err := RotatingSecretTLS(secret, secondary)
		if err != nil {
			t.Fatal(err)
		}
		return config
	}
	rounds := []*tls.Config{secretTLS(t, "old"), rotating("old", "new"), rotating("new", "old"), secretTLS(t, "new")}
	for i, server := range rounds {
		s := startServer(t, ServerOptions{TLS: server, Handler: &spendings{}})
		for j, client := range rounds {
			c := startClient(t, ClientOptions{Address: s.Addr().String(), TLS: client})
			if max(i-j, j-i) <= 1 {
				testkit.Eventually(t, "a session", c.Reachable)
				continue
			}
			testkit.Eventually(t, "a refusal", func() bool { return c.LastError() != nil })
			if c.Reachable() {
				t.Errorf("round %d connects to round %d", j, i)
			}
		}
	}
}
