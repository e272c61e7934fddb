package config_test

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config"
)

func TestZone(t *testing.T) {
	t.Parallel()
	for zone, valid := range map[string]bool{
		"eu-west-1a":             true,
		"Zürich, rack 7":         true,
		strings.Repeat("z", 128): true,
		strings.Repeat("z", 129): false,
		strings.Repeat("ü", 65):  false,
		"a\nb":                   false,
		"a\xffb":                 false,
	} {
		for _, source := range []config.Source{
			{Env: []string{"MURMURATE_NODE_ZONE=" + zone}},
			{Flags: map[string]any{"node.zone": zone}},
		} {
			c, err := config.Load(source)
			switch {
			case valid && (err != nil || c.Node.Zone != zone):
				t.Errorf("zone %q was not loaded: %v", zone, err)
			case !valid && (err == nil || !strings.Contains(err.Error(), "node.zone")):
				t.Errorf("zone %q: error %v, want one that names node.zone", zone, err)
			}
		}
	}
}
