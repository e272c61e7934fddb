package resources

import "testing"

func TestCeiling(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	for _, c := range []struct {
		host          host
		runtime, want Memory
		limited       bool
	}{
		{host{2 * gib, 8 * gib}, gib, gib, true},
		{host{2 * gib, 8 * gib}, 4 * gib, 2 * gib, true},
		{host{2 * gib, 8 * gib}, noLimit, baseBytes + gib, true},
		{host{noLimit, 8 * gib}, noLimit, baseBytes + 4*gib, false},
		{host{noLimit, noLimit}, noLimit, noLimit, false},
	} {
		got, limited := c.host.ceiling(c.runtime, defaultGCPercent)
		if got != c.want || limited != c.limited {
			t.Errorf("%+v: %d, %v", c, got, limited)
		}
		if c.runtime == noLimit && c.host.embeddedMemory(defaultGCPercent) > got {
			t.Errorf("%+v: an embedded node's default does not fit", c)
		}
	}
}
