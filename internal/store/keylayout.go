package store

import (
	"encoding/binary"
)

// layoutBucket has the record untilKey, a big-endian int64, during an upgrade from release 0.2.
const (
	layoutBucket Bucket = "keylayout"
	untilKey     string = "until"
)

// OldLayoutUntil returns the time that [Dir.SaveOldLayoutUntil] stored last, or 0.
func (d *Dir) OldLayoutUntil() (int64, error) {
	if d.journal == nil {
		return 0, nil
	}
	records, err := d.journal.Bucket(layoutBucket).All()
	return decodeTime(records[untilKey]), err
}

// SaveOldLayoutUntil implements decide.KeyLayoutOptions.Save.
func (d *Dir) SaveOldLayoutUntil(until int64) {
	if d.journal == nil {
		return
	}
	var value []byte
	if until != 0 {
		value = binary.BigEndian.AppendUint64(nil, uint64(until))
	}
	d.journal.Bucket(layoutBucket).PutSoon(map[string][]byte{untilKey: value})
}
