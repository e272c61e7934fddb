package daemon

import (
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/internal/monitor/metrics"
	"github.com/murmurate/murmurate/internal/node/threshold"
)

// observer receives the node's decisions. The node finds its optional interfaces by type assertion.
type observer struct {
	*metrics.Metrics
	*metrics.Tap
	*topkeys.Recorder
	threshold.Webhooks
}
