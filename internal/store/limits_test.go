package store

import (
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
)

// releasedLimit is an element of the record of limits as release 0.5 wrote it.
type releasedLimit struct {
	Policy  string        `json:"policy"`
	Name    string        `json:"name"`
	Counter string        `json:"counter"`
	Tag     uint64        `json:"tag"`
	Kind    string        `json:"kind"`
	Period  time.Duration `json:"period"`
}

func TestRecordOfLimitsOfRelease05IsRead(t *testing.T) {
	t.Parallel()
	released := []releasedLimit{{Policy: "plan", Name: "hour", Counter: "hour", Tag: 7, Kind: "algorithm quota, period 1h", Period: time.Hour}}
	limits := decodeLimits(testkit.Value(json.Marshal(released)))
	if len(limits.InForce) != 1 || !limits.InForce[0].Durable || limits.InForce[0].Tag != 7 || limits.History != nil {
		t.Errorf("got %+v", limits)
	}
}

// Release 0.7 takes each element for a limit, and deletes those whose orphaned_until has passed.
func TestRelease07DropsTheHistory(t *testing.T) {
	t.Parallel()
	d := testkit.Value(OpenDir(t.TempDir(), cluster.NewClockFrom(time.Now), slog.New(slog.DiscardHandler)))
	defer func() { testkit.Must(t, d.Close(t.Context())) }()
	d.SaveLimits([]diff.Counter{{Policy: "plan", Tag: 7}}, json.RawMessage(`{"own":{}}`))
	if limits := decodeLimits(d.limits); len(limits.InForce) != 1 || len(limits.Orphans) > 0 || string(limits.History) != `{"own":{}}` {
		t.Errorf("got %+v", limits)
	}

	var released []struct {
		Policy        string `json:"policy"`
		OrphanedUntil int64  `json:"orphaned_until"`
	}
	testkit.Must(t, json.Unmarshal(d.limits, &released))
	if len(released) != 2 || released[0].Policy != "plan" || released[0].OrphanedUntil != 0 || released[1].OrphanedUntil != 1 {
		t.Errorf("release 0.7 reads %+v", released)
	}
}
