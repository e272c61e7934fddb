package node

import (
	"cmp"
	"context"
	"runtime"

	"github.com/murmurate/murmurate/internal/base/admission"
	"github.com/murmurate/murmurate/internal/base/resources"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// memoryPerWaitingCheck is how much of the memory limit there must be for each check that waits. A
	// decoded check takes about an eighth of that.
	memoryPerWaitingCheck = 8 << 10
	minWaitingChecks      = 1 << 13
	maxWaitingChecks      = 1 << 18
)

// startQueue returns the queue in which the node's checks wait before they start.
func (n *Node) startQueue() *admission.Queue {
	fitInMemory := resources.NodeMemory() / memoryPerWaitingCheck
	o := admission.Options{
		Processors: runtime.GOMAXPROCS(0),
		Deadline:   cmp.Or(n.options.Deadline, timing.Deadline),
		MaxWaiting: int(min(max(fitInMemory, minWaitingChecks), maxWaitingChecks)),
	}

	if !n.options.Alone {
		poller := sched.NewPoller()
		o.Poll = poller.Wait
		n.onClose("queue", func(context.Context) error {
			poller.Close()
			return nil
		})
	}
	return admission.New(o)
}
