package store

import (
	"encoding/binary"
)

// spellingsBucket has the record separateKey, a big-endian int64. Releases up to 0.7 ignore it.
const (
	spellingsBucket Bucket = "spellings"
	separateKey     string = "separate"
)

// SeparateSpellings returns the time that [Dir.SaveSeparateSpellings] stored last, or 0. isCurrent is false if
// a release up to 0.7 may have stored counts since. It must follow [Dir.LoadSnapshot].
func (d *Dir) SeparateSpellings() (at int64, isCurrent bool, err error) {
	if d.journal == nil {
		return 0, true, nil
	}
	records, err := d.journal.Bucket(spellingsBucket).All()
	if err != nil {
		return 0, false, err
	}

	value, found := records[separateKey]
	if ranEarlier := d.entries.RanEarlierRelease(); found || ranEarlier {
		return decodeTime(value), !ranEarlier, nil
	}

	// The directory is new, or an earlier release has stored no running time in it.
	shared, err := d.Share().All()
	hasCounts := d.stored > 0 || !d.table.Empty() || len(shared) > 0
	if hasCounts || err != nil {
		return 0, false, err
	}
	d.SaveSeparateSpellings(0) // so that the next start knows which release has stored the counts
	return 0, true, nil
}

// SaveSeparateSpellings implements decide.SpellingsOptions.Save.
func (d *Dir) SaveSeparateSpellings(at int64) {
	if d.journal != nil {
		d.journal.Bucket(spellingsBucket).PutSoon(map[string][]byte{separateKey: binary.BigEndian.AppendUint64(nil, uint64(at))})
	}
}

// FlushSeparateSpellings waits until the latest time is on disk.
func (d *Dir) FlushSeparateSpellings() error {
	if d.journal == nil {
		return nil
	}
	return d.journal.Bucket(spellingsBucket).Put(nil)
}
