package usage

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// limitHistory says how one limit was configured over time, as far as a partition has stored that.
type limitHistory struct {
	// current is the limit as the asking node has it. If that node lacks it, it is a stand-in and removed is set.
	current listedLimit
	removed bool
	// versions has the oldest first. It was read from stored.
	versions []limitVersion
	stored   ledger.Descriptions
}

type limitVersion struct {
	since int64
	ledger.LimitDescription
}

// newLimitHistory returns the history of an account's limit, without versions.
func newLimitHistory(a *ledger.Account, s *selection) *limitHistory {
	var configured []ledger.LimitDescription
	for _, l := range s.Limits {
		configured = append(configured, l.LimitDescription)
	}
	if i := indexOfLimit(a, configured); i >= 0 {
		return &limitHistory{current: s.Limits[i]}
	}

	// The stand-in is listed only if no owner has described the limit, as when it was removed under release 0.4.
	h := &limitHistory{removed: true}
	h.current.Name = fmt.Sprintf("removed-%08x", uint32(a.Tag))
	h.current.Unit = "unknown"
	h.current.Dates, _ = parseDates(s.Period, time.UTC) // the asking node has validated it
	if len(s.Limits) > 0 {
		h.current.Dates = s.Limits[0].Dates
	}
	return h
}

// load reads the versions of an account's limit from the descriptions of its policy.
func (h *limitHistory) load(a *ledger.Account, stored ledger.Descriptions) {
	if h.stored == stored {
		return
	}
	h.stored = stored
	h.versions = h.versions[:0]
	for d := range stored.All {
		limits := make([]ledger.LimitDescription, 0, 8)
		for l := range d.Limits {
			limits = append(limits, l)
		}
		if i := indexOfLimit(a, limits); i >= 0 {
			h.versions = append(h.versions, limitVersion{d.Since, limits[i]})
		}
	}
}

// versionsDuring returns the versions that have applied during p, the oldest first.
func (h *limitHistory) versionsDuring(p *ledger.UsagePeriod) []limitVersion {
	during := h.versions
	for len(during) > 1 && during[len(during)-1].since >= p.End {
		during = during[:len(during)-1]
	}
	for len(during) > 1 && during[1].since < p.Start {
		during = during[1:]
	}
	return during
}

// describe returns the limit as it was at the end of p, or as it is now if p is still open.
func (h *limitHistory) describe(p *ledger.UsagePeriod, now int64) *ledger.LimitDescription {
	during := h.versionsDuring(p)
	followsPolicy := p.End > now && !h.removed
	if followsPolicy || len(during) == 0 {
		return &h.current.LimitDescription
	}
	return &during[len(during)-1].LimitDescription
}

// dates returns the query's date in the time zone of p.
func (h *limitHistory) dates(p *ledger.UsagePeriod, zones *zoneDates) span {
	// A billing cycle is in UTC, whatever zone its limit has. A period that was open before its key got the cycle is not.
	if begins, isCycle := limiter.CycleOf(int(p.Anchor)); isCycle && beginsDay(p.End, time.UTC, begins.Time) {
		return zones.get("UTC").dates
	}
	during := h.versionsDuring(p)
	dates := h.current.Dates
	for i := range during {
		zone := zones.get(during[i].Zone)
		if zone.location == nil {
			continue
		}
		dates = zone.dates

		// A period keeps its end when the zone changes, so keys differ by whether they were in use before
		// the change. The end shows in which zone this period was opened.
		wasReplaced := i < len(during)-1
		if wasReplaced && beginsDay(p.End, zone.location, during[i].StartsAt) {
			break
		}
	}
	return dates
}

func beginsDay(at int64, zone *time.Location, startsAt time.Duration) bool {
	daily := limiter.Limit{
		Algorithm: limiter.Quota, Align: limiter.AlignCalendar, Calendar: limiter.Day, Period: day, Zone: zone, StartsAt: startsAt,
	}
	return daily.WindowEnd(limiter.At(at-1)) == time.Nanosecond
}

// zoneDates caches the date of one query in the time zones of stored descriptions.
type zoneDates struct {
	period string
	byName map[string]zoneDate
}

type zoneDate struct {
	// location is nil if the zone is not in this node's time zone database.
	location *time.Location
	dates    span
}

func (z *zoneDates) get(name string) zoneDate {
	zone, known := z.byName[name]
	if known || name == "" { // LoadLocation would take a zone without a name for UTC
		return zone
	}
	if location, err := time.LoadLocation(name); err == nil {
		zone.location = location
		zone.dates, _ = parseDates(z.period, location) // the asking node has validated it
	}
	z.byName[name] = zone
	return zone
}
