package integration

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
)

func TestZoneIsValidated(t *testing.T) {
	t.Parallel()
	for zone, valid := range map[string]bool{
		"Zürich, rack 7":         true,
		strings.Repeat("z", 128): true,
		strings.Repeat("z", 129): false,
		"a\nb":                   false,
		"a\xffb":                 false,
	} {
		n, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, Zone: zone})
		if err == nil {
			err = n.Close(t.Context())
		}
		if valid != (err == nil) || (!valid && !strings.HasPrefix(err.Error(), "Zone: ")) {
			t.Errorf("zone %q: error %v, want valid = %t", zone, err, valid)
		}
	}
}
