package limiter

import "github.com/murmurate/murmurate/limiter/keyspace"

// execute does what the keyspace.Control of an Execute asks for. s is the call's shard, and is locked.
func (t *Table) execute(s *shard, now Instant, call *Call, results []Result) (err error) {
	p := call.Program
	tag := call.Subject.Lo
	results[0] = Result{Allowed: true}

	switch {
	case p.Action == keyspace.Flush:
		partition := int(t.partitions.of(tag))
		s.flush(p.Database, t.partitions.matcher(partition))
		p.Status = keyspace.Done
	case p.Action == keyspace.Watch:
		err = s.watch(now, tag, p)
	case s.watchedKeyChanged(now, tag, p):
		// A slow program comes here again before its writes are stored, so no change is missed.
		p.Status = keyspace.Changed
		p.ReleaseTrees()
	default:
		err = s.execute(now, call, results)
	}

	for _, key := range p.Keys {
		s.labelValue(Subject{Hi: key, Lo: tag}, p.Database)
	}
	return err
}
