package activity

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"time"
)

// Service is the name under which a node answers a Request with an Update.
const Service = "activity.update"

// Request asks for the records of Process from Next on. Another process sends all it has.
type Request struct {
	Process ProcessID `json:"process"`
	Next    Tick      `json:"next"`
}

// Update is a node's news about itself.
type Update struct {
	Process ProcessID `json:"process"`
	// Now is the time on its time axis.
	Now     time.Duration `json:"now"`
	Records Block         `json:"records"`
	Health  Health        `json:"health"`
	Lineage Lineage       `json:"lineage"`
}

// ProcessID names one run of a node. Unlike a node's name, it is never used again.
type ProcessID uint64

// RandomID returns an ID for a process or a lineage.
func RandomID() uint64 { return rand.Uint64() } //nolint:gosec // it only has to be unique

// Lineage identifies a history and all copies of it.
type Lineage struct {
	// ID is zero for a history that must not be copied.
	ID uint64 `json:"id"`
	// Began is on the time axis of the node that holds the history. Each skipped round makes it
	// later, so the history that seems the oldest is the most complete.
	Began time.Duration `json:"began"`
	// Skipped is set if rounds were skipped. The history may lack members that have gone since.
	Skipped bool `json:"skipped,omitempty"`
}

// FirstAsked returns the first tick that an encoded Request wants of the given process.
func FirstAsked(request []byte, process ProcessID) (Tick, error) {
	var q Request
	if err := json.Unmarshal(request, &q); err != nil {
		return 0, err
	}
	if q.Process != process {
		return math.MinInt64, nil
	}
	return q.Next, nil
}
