package spellings

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"testing"
)

// Rate is the rate of the limits of an application for [RunLimits].
const Rate = "10000/h"

const rateCount = 10_000

var remainingParameter = regexp.MustCompile(`;r=(\d+)`)

// RunLimits tests an application with two limits of [Rate] by address: one on the whole application,
// and one on the route. Their counters must each go down by exactly one for every request that they
// see, however it is spelled.
func RunLimits(t *testing.T, app Application) {
	t.Helper()
	var charged [2]int // by the application's limit and the route's
	sendAll(t, startNode(t), app, func(seen *Seen, header http.Header) error {
		field := header.Get("RateLimit")
		limits := remainingParameter.FindAllStringSubmatch(field, len(charged))
		if seen != nil && len(limits) != len(charged) {
			return fmt.Errorf("RateLimit is %q, want two limits", field)
		}
		for i, limit := range limits {
			charged[i]++
			if limit[1] != strconv.Itoa(rateCount-charged[i]) {
				return fmt.Errorf("RateLimit is %q after %d requests under limit %d", field, charged[i], i)
			}
		}
		return nil
	})
}
