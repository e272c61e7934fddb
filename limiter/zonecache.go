package limiter

import (
	"errors"
	"sync"
	"time"
)

// maxZones bounds the cached zones. The time zone database has about 600 names; past the bound,
// a zone is loaded again for each call.
const maxZones = 1024

var errZoneName = errors.New("not the name of a time zone that every node can load")

// zoneCache caches time zones by name, because loading one reads a file.
type zoneCache struct {
	mu     sync.RWMutex
	byName map[string]*time.Location
}

// find returns the zone with the given name in the time zone database. It rejects "Local", which
// may differ between nodes.
func (z *zoneCache) find(name []byte) (*time.Location, error) {
	z.mu.RLock()
	zone := z.byName[string(name)]
	z.mu.RUnlock()
	if zone != nil {
		return zone, nil
	}
	if len(name) == 0 || len(name) > MaxZoneBytes || string(name) == time.Local.String() {
		return nil, errZoneName
	}
	zone, err := time.LoadLocation(string(name))
	if err != nil {
		return nil, errZoneName
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.byName == nil {
		z.byName = make(map[string]*time.Location)
	}
	if len(z.byName) < maxZones {
		z.byName[string(name)] = zone
	}
	return zone, nil
}
