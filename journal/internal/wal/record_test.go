package wal

import (
	"bytes"
	"testing"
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
