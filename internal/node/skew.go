package node

import (
	"time"

	"github.com/murmurate/murmurate/cluster/clock"
	"github.com/murmurate/murmurate/internal/base/logsample"
)

// clusterSkew says which clocks are wrong, by a comparison with the other members.
func (n *Node) clusterSkew() string {
	if n.driver == nil {
		return ""
	}
	return n.driver.ClockSkew()
}

// ownSkew says how the time for windows differs from this node's system clock. That is all that a
// node knows if it is alone, or cut off from the majority.
func (n *Node) ownSkew() string {
	return clock.DescribeOwn(time.Duration(n.clock.Now().Wall), n.clock.Offset())
}

// skewLog warns of a difference from the system clock that the driver does not report.
type skewLog struct {
	node     *Node
	warnings logsample.Sampler[struct{}]
	// seen is whether the previous call of report found a difference.
	seen bool
}

func newSkewLog(n *Node) *skewLog {
	l := &skewLog{node: n}
	l.warnings.Interval = 10 * time.Minute
	return l
}

// report is called periodically. It waits for a second sighting, so that the driver can say first
// which clock is wrong.
func (l *skewLog) report() {
	skew := l.node.ownSkew()
	lasts := l.seen && skew != ""
	l.seen = skew != ""
	if !lasts || l.node.clusterSkew() != "" {
		return
	}
	if _, due := l.warnings.Due(struct{}{}, time.Now()); due {
		l.node.options.Logger.Warn("clock skew detected", "detail", skew)
	}
}
