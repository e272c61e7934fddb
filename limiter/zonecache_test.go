package limiter

import (
	"errors"
	"testing"
)

func TestZonesAreCached(t *testing.T) {
	t.Parallel()
	var z zoneCache
	first, err := z.find([]byte("Europe/Lisbon"))
	second, again := z.find([]byte("Europe/Lisbon"))
	if err != nil || again != nil || first != second {
		t.Errorf("%v, %v, %v, %v", first, err, second, again)
	}
	if _, err := z.find([]byte("Nowhere/City")); !errors.Is(err, errZoneName) || len(z.byName) != 1 {
		t.Errorf("an unknown zone: %v, %d remembered", err, len(z.byName))
	}
}
