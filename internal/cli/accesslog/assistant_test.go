package accesslog_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// smallReads keeps blocks too short to be parsed in parallel.
type smallReads struct{ io.Reader }

func (r smallReads) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), 4096)]) }

func TestParallelParsingChangesNothing(t *testing.T) {
	t.Parallel()
	const combined = `192.0.2.1 - ana [17/May/2024:10:05:03 +0000] "GET /%d HTTP/1.1" 200 5 "-" "agent"` + "\n"
	usual := []string{combined, `{"time":"2024-05-17T10:05:03Z","ip":"192.0.2.2","path":"/%d"}` + "\r\n"}
	rare := []string{
		"junk %d\n",
		`{"time":"01/02/2024 10:05:03","ip":"192.0.2.3","path":"/%d"}` + "\n",
		`{"time":"01/31/2024 10:05:03","ip":"192.0.2.3","path":"/%d"}` + "\n",
		`{"time":"2024-05-17T10:05:03Z","ip":"192.0.2.4","path":"/%d","org":"a"}` + "\n",
		"2024-05-17T10:05:03.1Z stdout P 192.0.2.%d",
		"2024-05-17T10:05:03.1Z stdout P 192.0.2.5 - - \n" + combined + `2024-05-17T10:05:03.1Z stdout F [17/May/2024:10:05:03 +0000] "GET / HTTP/1.1" 200 5` + "\n",
		"time,ip,path\n2024-05-17T10:05:03Z,192.0.2.6,\"/a\n%d\"\n",
		"#Fields: date time c-ip cs-uri-stem\n2024-05-17 10:05:03 192.0.2.7 /%d\n",
		"\x00\x00\x00" + combined,
	}
	for seed := range testkit.Pick[uint64](t, 3, 20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var log strings.Builder
		for i := range 4000 {
			forms := usual
			if rng.IntN(800) == 0 {
				forms = rare
			}
			fmt.Fprintf(&log, forms[rng.IntN(len(forms))], i)
		}
		o := mapped(t, "attr:org=org")
		want, wantSummary, _ := readFrom(t, smallReads{strings.NewReader(log.String())}, o)
		got, summary := mustRead(t, log.String(), o)
		if !reflect.DeepEqual(summary, wantSummary) || len(got) != len(want) {
			t.Fatalf("seed %d: got %+v, want %+v", seed, summary, wantSummary)
		}
		for i := range want {
			if describe(got[i]) != describe(want[i]) {
				t.Fatalf("seed %d: got %s, want %s", seed, describe(got[i]), describe(want[i]))
			}
		}
	}
}
