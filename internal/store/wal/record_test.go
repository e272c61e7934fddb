package wal

import (
	"bytes"
	"slices"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestBothNamesOfTheCommonBucketAreReadAlike(t *testing.T) {
	t.Parallel()
	var written encoder
	written.add(Record{commonBucket, []byte("k"), []byte("v")})
	const short = "\x80\x00\x01kv"
	if got := string(written.buf[headerBytes:]); got != short {
		t.Errorf("the body is %q, want %q", got, short)
	}
	for _, body := range []string{short, "\x08counters\x01kv"} {
		e := entry{body: []byte(body)}
		e.parse()
		if !bytes.Equal(e.Bucket, commonBucket) || string(e.Key) != "k" || string(e.Value) != "v" {
			t.Errorf("%q is read as %q", body, e.Record)
		}
	}
}

// It replaces shortName to write the records of format 3, so it must not run in parallel.
func TestCompactionReplacesRecordsOfFormat3(t *testing.T) {
	counter := func(key string, value []byte) Record { return Record{commonBucket, []byte(key), value} }
	old := []byte("old")
	current := shortName
	defer func() { shortName = current }()
	shortName = []byte("\x08counters")
	dir := create(t, counter("changed", old), counter("deleted", old), counter("kept", old))
	shortName = current

	l, damage := open(t, dir)
	testkit.Must(t, damage)
	testkit.Must(t, l.Append(slices.Values([]Record{counter("changed", []byte("new")), counter("deleted", nil)})))
	testkit.Must(t, l.Compact(nil))

	var got []string
	testkit.Must(t, l.Replay(string(commonBucket), func(key, value []byte) {
		got = append(got, string(key)+"="+string(value))
	}))
	slices.Sort(got)
	if want := []string{"changed=new", "kept=old"}; !slices.Equal(got, want) {
		t.Errorf("the compacted log has %q, want %q", got, want)
	}
}
