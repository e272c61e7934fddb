package limiter

// This file applies reconciled calls at most once. batch_store.go has their records.

// batchRecordOf returns a record that marks call as charged, and whether the shard has charged
// it before. call is a [ForReconcile] call.
func (s *shard) batchRecordOf(now Instant, partition uint, call *Call) (record batchRecord, repeat bool) {
	number := call.Number
	record = batchRecord{
		sequence: number.Sequence,
		number:   number.Batch,
		charged:  1 << number.Place,
		lo:       call.Subject.Lo,
		expires:  now.Mono + batchRetention,
		conserve: call.Conserve,
	}
	known := s.batches.find(batchKey{partition: partition, sequence: record.sequence})
	return record, known != nil && known.covers(&record)
}

// reconcile applies a Confirm, Occupy or Refund whose purpose is [ForReconcile], at most once. A
// repeat is admitted without a charge.
func (s *shard) reconcile(now Instant, partition uint, call *Call, results []Result) (err error) {
	record, repeat := s.batchRecordOf(now, partition, call)
	if repeat {
		s.peek(now, call, results)
		admitAll(results)
		return nil
	}

	switch call.Op {
	case Occupy:
		err = s.occupy(now, call, results)
	case Refund:
		s.refund(now, call, results)
	default:
		err = s.confirm(now, call, results)
	}

	// A failed call has charged nothing, so its next attempt must not count as a repeat.
	if err == nil {
		s.mergeBatch(partition, record)
	}
	return err
}

// mergeBatch marks the calls in record as charged, here and on the replicas.
func (s *shard) mergeBatch(partition uint, record batchRecord) {
	if s.batches == nil {
		s.batches = make(batchStore)
	}
	s.batches.merge(partition, record)
	s.changes.addBatch(batchKey{partition: partition, sequence: record.sequence})
}
