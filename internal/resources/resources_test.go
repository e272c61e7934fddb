package resources

import (
	"math"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func TestDefaultMaxKeys(t *testing.T) {
	for limit, want := range map[Memory]int{
		0:             8192,
		32 << 20:      32_768, // two thirds of 12 MiB at 256 bytes each
		512 << 20:     1_343_488,
		4 << 30:       limiter.DefaultMaxKeys,
		math.MaxInt64: limiter.DefaultMaxKeys,
	} {
		if got := limit.DefaultMaxKeys(false); got != want {
			t.Errorf("limit of %d bytes: got %d keys, want %d", limit, got, want)
		}
	}
}

func TestDefaultMaxKeysWithADataDirectory(t *testing.T) {
	for limit, want := range map[Memory]int{
		0:             5242,
		230 << 20:     367_001, // 210 MiB at 600 bytes each
		math.MaxInt64: limiter.DefaultMaxKeys,
	} {
		if got := limit.DefaultMaxKeys(true); got != want {
			t.Errorf("limit of %d bytes: got %d keys, want %d", limit, got, want)
		}
	}
}

func TestListenersLeaveDescriptorsFree(t *testing.T) {
	for d := Descriptors(64); d < unlimited; d += d / 3 {
		http := d.HTTPConnections()
		if free := int(d) - http - d.PeerConnections() - d.GossipStreams(); free < 24 || http < int(d)/4 {
			t.Errorf("limit of %d: %d HTTP connections, %d descriptors free", d, http, free)
		}
	}
}
