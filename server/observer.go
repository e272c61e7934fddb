package server

import (
	"github.com/murmurate/murmurate/internal/monitor/metrictap"
	"github.com/murmurate/murmurate/internal/monitor/topkeys"
	"github.com/murmurate/murmurate/observe"
)

// observer hears of the node's decisions. The node finds its optional interfaces by type assertion.
type observer struct {
	*observe.Metrics
	metrictap.Tap
	*topkeys.Recorder
}
