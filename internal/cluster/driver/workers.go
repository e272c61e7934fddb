package driver

// spareWorkers is how many goroutines wait for jobs: one for each peer in a cluster of up to ten,
// which has the most frequent heartbeats.
const spareWorkers = 9

// spawn runs job in the background at once. It reuses goroutines, because growing a new stack
// costs more than posting a heartbeat. The caller holds the lock.
func (d *Driver) spawn(job func()) {
	select {
	case d.jobs <- job:
		return
	default:
	}
	if d.workers == spareWorkers {
		d.running.Go(job)
		return
	}
	d.workers++
	d.running.Go(func() {
		for {
			job()
			select {
			case job = <-d.jobs:
			case <-d.ctx.Done():
				return
			}
		}
	})
}
