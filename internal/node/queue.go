package node

import (
	"cmp"
	"context"
	"runtime"
	"sync"

	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// memoryPerWaitingCheck is how much of the memory limit there must be for each check that waits. A
	// decoded check takes about an eighth of that.
	memoryPerWaitingCheck = 8 << 10
	minWaitingChecks      = 1 << 13
	maxWaitingChecks      = 1 << 18
)

// startQueue returns the queue in which the node's checks wait before they start. In a cluster, it also
// starts to measure the load.
func (n *Node) startQueue() *overload.Queue {
	fitInMemory := resources.NodeMemory() / memoryPerWaitingCheck
	o := overload.QueueOptions{
		Processors: runtime.GOMAXPROCS(0),
		Deadline:   cmp.Or(n.options.Deadline, timing.Deadline),
		MaxWaiting: int(min(max(fitInMemory, minWaitingChecks), maxWaitingChecks)),
	}

	if n.options.Alone {
		return overload.NewQueue(o)
	}

	poller := sched.NewPoller()
	o.Poll = poller.Wait
	queue := overload.NewQueue(o)

	stop := make(chan struct{})
	var measuring sync.WaitGroup
	measuring.Go(func() { queue.Meter().Run(stop) })
	n.onClose("queue", func(context.Context) error {
		poller.Close()
		close(stop)
		measuring.Wait()
		return nil
	})
	return queue
}
