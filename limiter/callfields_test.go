package limiter_test

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

// followUps are the files that build a later call from a check, field by field.
var followUps = map[string]string{
	"cluster/share/account.go":                    "usage that a share charges to the owner",
	"internal/node/durableshare/offline/entry.go": "the same for a durable limit",
	"cluster/route/ticket.go":                     "the void of a durable check",
	"cluster/replication/unconfirmed.go":          "the refund of an unconfirmed charge",
	"internal/node/decide/settle.go":              "a settlement, from what internal/node/receipt has kept",
	"internal/node/lease/holding.go":              "the renewal or release of a concurrency lease",
}

// Each follow-up needs other fields, so no test can tell whether it should have a new one. This test
// makes sure that the question is asked.
func TestEveryFieldWasConsideredForFollowUps(t *testing.T) {
	t.Parallel()
	considered := strings.Fields(`Op Subject Charges Hold FinalUpTo Lapse Patient Conserve Unpooled Quiet Recheck Reserve Tentative
		Immediate Unawaited Purpose Lease TTL Receipt ID Charged Loan Counter Program Stamp TentativeID Number`)

	var places []string
	for file, purpose := range followUps {
		if _, err := os.Stat(filepath.Join("..", file)); err != nil {
			t.Errorf("update followUps: %v", err)
		}
		places = append(places, file+": "+purpose)
	}
	slices.Sort(places)

	for _, field := range reflect.VisibleFields(reflect.TypeFor[limiter.Call]()) {
		if !slices.Contains(considered, field.Name) {
			t.Errorf("Call.%s is new. Copy it in those of these places that need it, and then add it to this test:\n%s",
				field.Name, strings.Join(places, "\n"))
		}
	}
}
