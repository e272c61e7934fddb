package config

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

var (
	longRetention     = `([0-9]+)\s*` + anyCase(`d|days?|w|wks?|weeks?|mo|months?|y|yrs?|years?`)
	longRetentionForm = regexp.MustCompile(whole(longRetention))
	retentionPattern  = whole(`(` + longRetention + `|` + durations + `)`)
)

// retentionUnits has the units of longRetention by their first letter. Months and years have their
// greatest length, so that nothing is dropped early.
var retentionUnits = map[string]time.Duration{"d": day, "w": 7 * day, "m": 31 * day, "y": 366 * day}

// parseRetention parses how long something is kept. Unlike other durations, that can be several years.
func parseRetention(written string) (time.Duration, error) {
	parts := longRetentionForm.FindStringSubmatch(written)
	if parts == nil {
		d, err := parseDuration(written)
		if err != nil {
			return 0, fmt.Errorf(`must be a whole number with a unit, such as 400d, 13 months or 7 years, got "%s"`, printable(written))
		}
		return d, nil
	}
	unit := retentionUnits[strings.ToLower(parts[2][:1])]
	count, err := strconv.ParseInt(parts[1], 10, 64)
	if err != nil || count > int64(math.MaxInt64/unit) {
		return 0, errors.New("must be at most 100 years")
	}
	return time.Duration(count) * unit, nil
}

// formatRetention formats d for parseRetention, in days if it is a whole number of them.
func formatRetention(d time.Duration) string {
	if d%day != 0 {
		return d.String()
	}
	return fmt.Sprintf("%dd", d/day)
}
