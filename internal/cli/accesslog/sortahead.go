package accesslog

// A batch is full at batchRecords records or batchBytes encoded bytes.
const (
	batches      = 4
	batchRecords = 1024
	batchBytes   = 256 << 10
)

// decodeAhead runs produce and decodes its records in another goroutine, while this one
// visits them. That goroutine has ended when it returns.
func (f *SortFields) decodeAhead(produce func(emitFunc) error, visit func(*Record) error) error {
	// The batches circulate between the two channels.
	full := make(chan []Record, batches)
	empty := make(chan []Record, batches)
	for range batches {
		empty <- make([]Record, 0, batchRecords)
	}
	var produceErr, visitErr error
	batch := <-empty
	size := 0
	go func() {
		defer close(full)
		produceErr = produce(func(at instant, record []byte) (more bool) {
			batch = batch[:len(batch)+1]
			f.decode(&batch[len(batch)-1], at, record)
			size += len(record)
			if len(batch) < batchRecords && size < batchBytes {
				return true
			}
			full <- batch
			batch, more = <-empty
			size = 0
			return more
		})
		full <- batch
	}()
	for records := range full {
		if visitErr != nil {
			continue
		}
		visitErr = visitAll(records, visit)
		if visitErr != nil {
			close(empty) // stops the producer
		} else {
			empty <- records[:0]
		}
	}
	if visitErr != nil {
		return visitErr
	}
	return produceErr
}

func visitAll(records []Record, visit func(*Record) error) error {
	for i := range records {
		if err := visit(&records[i]); err != nil {
			return err
		}
	}
	return nil
}
