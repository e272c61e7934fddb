package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

func TestPeerRefusals(t *testing.T) {
	s := new(Service)
	refuses := func(q request, want string) {
		t.Helper()
		body, _ := json.Marshal(q)
		if body, err := s.Handle(t.Context(), "n1", body); !strings.Contains(fmt.Sprint(string(body), err), want) {
			t.Errorf("%+v: %s, %v; want %s", q, body, err, want)
		}
	}
	refuses(request{Op: opPartitions}, "starting")
	s.Start(Node{})
	refuses(request{Op: "later"}, "upgrade")
	refuses(request{Op: opReadCounts, Partitions: []int{ring.Partitions}}, "malformed")
	refuses(request{Op: opRestoreEntries, Data: []byte{1}}, "malformed")
	s.Close(t.Context())
	refuses(request{Op: opPartitions}, "shutting down")
}

func TestSpool(t *testing.T) {
	content := make([]byte, spoolMemory+100_000)
	rand.NewChaCha8([32]byte{}).Read(content)
	dir := t.TempDir()
	for _, test := range []struct {
		dir    string
		size   int
		inFile bool
	}{{dir, spoolMemory, false}, {dir, len(content), true}, {filepath.Join(dir, "missing"), len(content), false}} {
		s := &spool{dir: test.dir}
		if _, err := io.CopyBuffer(s, io.LimitReader(bytes.NewReader(content), int64(test.size)), make([]byte, 5000)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if got, err := io.ReadAll(s.reader()); err != nil || !bytes.Equal(got, content[:test.size]) || (s.file != nil) != test.inFile {
				t.Errorf("%+v: read %d bytes from %v: %v", test, len(got), s.file, err)
			}
		}
		s.close()
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	s := &spool{dir: filepath.Join(dir, "missing"), size: maxSpoolMemory}
	defer s.close()
	if _, err := s.Write([]byte{0}); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("beyond the bound: %v", err)
	}
}

func TestOnlyALifetimeEndsInDecades(t *testing.T) {
	for end, valid := range map[int64]bool{limiter.LifetimeEnd: true, limiter.LifetimeEnd - 1: false} {
		v := verifier{began: time.Now()}
		v.counts([]limiter.WindowCount{{ID: limiter.CounterID{Algorithm: limiter.Quota}, Used: 1, End: end}})
		if (v.err == nil) != valid {
			t.Errorf("end %d: %v", end, v.err)
		}
	}
}
