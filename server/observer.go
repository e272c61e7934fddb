package server

import (
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/internal/node/threshold"
	"github.com/murmurate/murmurate/observe"
)

// observer receives the node's decisions. The node finds its optional interfaces by type assertion.
type observer struct {
	*observe.Metrics
	*observe.Tap
	*topkeys.Recorder
	threshold.Webhooks
}
