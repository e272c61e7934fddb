package policy

import (
	_ "embed"
	"fmt"
	"strings"
	"time"
)

// zoneNames lists the zones in zone.tab of the IANA time zone database (public domain),
// one per line. It is used only to suggest a name and to correct its case: any zone that
// time.LoadLocation knows is accepted.
//
//go:embed zones.txt
var zoneNames string

// parseZone returns the time zone with an IANA name. "Local" is refused: a
// limit must mean the same on every node.
func parseZone(name string) (*time.Location, error) {
	if name != "Local" {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone, nil
		}
	}
	names := append(strings.Fields(zoneNames), "UTC")
	for _, known := range names {
		if known != name && strings.EqualFold(known, strings.TrimSpace(name)) {
			return parseZone(known)
		}
	}
	return nil, fmt.Errorf("unknown time zone %q; use an IANA name such as America/Sao_Paulo%s",
		clip(name), didYouMean(name, names))
}
