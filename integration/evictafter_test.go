package integration

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server"
	"github.com/murmurate/murmurate/testcluster"
)

func TestEvictAfterOfFiveMinutesInAFile(t *testing.T) {
	t.Parallel()
	const limit = 90
	for text, wantsWhole := range map[string]bool{"cluster: {evict_after: 5m}": false, "cluster: {}": true} {
		t.Run(text, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "murmurate.yaml")
			testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
			loaded := server.NodeOptions(testkit.Value(config.Load(config.Source{File: file})), nil, nil)

			o := testcluster.Options{EvictAfter: loaded.EvictAfter, Policies: []policy.Policy{named("api", hourly(limit))}}
			testcluster.RunWith(t, 3, o, func(t *testing.T, c *testcluster.Cluster) {
				c.Cut([]string{"n1", "n2"}, []string{"n3"})
				time.Sleep(time.Minute)
				admitted := 0
				for range limit {
					if d, _ := c.Node("n3").Allow(t.Context(), "api", "key"); d.Allowed {
						admitted++
					}
				}
				if (admitted == limit) != wantsWhole {
					t.Errorf("after a minute, the minority admits %d of %d", admitted, limit)
				}
			})
		})
	}
}
