package accesslog_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/accesslog/accesslogtest"
	"github.com/murmurate/murmurate/internal/testkit"
)

// traffic returns records that every format can hold.
func traffic(n int) []accesslog.Record {
	rng := rand.New(rand.NewPCG(1, 2))
	records := make([]accesslog.Record, n)
	for i := range records {
		addr := netip.AddrFrom4([4]byte{198, 51, 100, byte(rng.IntN(256))})
		if i%5 == 1 {
			addr = netip.MustParseAddr(fmt.Sprintf("2001:db8::%x", rng.IntN(3)*0x80))
		}
		records[i] = accesslog.Record{
			Time:     time.Unix(1_700_000_000+rng.Int64N(1e6), 0).UTC(),
			Addr:     addr,
			Method:   []string{"GET", "POST", "DELETE"}[rng.IntN(3)],
			Target:   fmt.Sprintf([]string{"/v1/orders/%d", "/search?q=a,b;c%%20d&page=%d", "/café/%d"}[rng.IntN(40)/19], i),
			Status:   []int{200, 404, 429}[rng.IntN(3)],
			Duration: time.Duration(rng.IntN(2000)) * time.Millisecond,
			Headers: []accesslog.Field{
				{Name: "Referer", Value: "https://example.com/products/shoes?color=blue"},
				{Name: "User-Agent", Value: "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/120.0.0.0 Safari/537.36"},
			},
		}
	}
	return records
}

func checkCore(t *testing.T, got, want []accesslog.Record) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("got %d records, want %d", len(got), len(want))
	}
	for i, w := range want {
		if g := got[i]; !g.Time.Equal(w.Time) || g.Addr != w.Addr || g.Method != w.Method || g.Target != w.Target || g.Status != w.Status {
			t.Fatalf("record %d:\n got %s\nwant %s", i, describe(g), describe(w))
		}
	}
}

func TestEveryFormatInEveryWrapper(t *testing.T) {
	want := traffic(testkit.Pick(t, 10, 30))
	for _, f := range accesslogtest.Formats {
		for _, w := range accesslogtest.Wrappers {
			t.Run(f.Name+"/"+w.Name, func(t *testing.T) {
				got, s := mustRead(t, string(accesslogtest.Log(f, want, w)), accesslog.Options{})
				if s.Skipped != 0 || !slices.Equal(s.Formats, []accesslog.Format{f.Detected}) {
					t.Errorf("summary %+v", s)
				}
				checkCore(t, got, want)
			})
		}
	}
}

func TestFormatOptionReadsOnlyThatFormat(t *testing.T) {
	want := traffic(3)
	for _, f := range accesslogtest.Formats {
		log := string(accesslogtest.Log(f, want))
		for name := range strings.FieldsSeq("combined json logfmt envoy haproxy w3c alb uvicorn csv") {
			only, err := accesslog.ParseFormat(name)
			if err != nil {
				t.Fatal(err)
			}
			got, s, err := read(t, log, accesslog.Options{Format: only})
			if only == f.Detected {
				checkCore(t, got, want)
			} else if !errors.Is(err, accesslog.ErrNoRequests) || s.Skipped < len(want) {
				t.Errorf("%s read as %s: %v, %+v", f.Name, only, err, s)
			}
		}
	}
}

func TestMixedFormatsAfterJunk(t *testing.T) {
	for _, table := range accesslogtest.Formats {
		if table.Header == "" {
			continue
		}
		formats := slices.DeleteFunc(slices.Clone(accesslogtest.Formats), func(f accesslogtest.Format) bool {
			return f.Header != "" && f.Name != table.Name
		})
		want := traffic(200)
		rng := rand.New(rand.NewPCG(3, 4))
		log := "Exported on Monday\n\x01\x02\xff\n" + table.Header
		for i := range want {
			log += formats[rng.IntN(len(formats))].Line(&want[i]) + "\n"
		}
		got, s := mustRead(t, log, accesslog.Options{})
		checkCore(t, got, want)
		if s.Skipped != 2 {
			t.Errorf("%s: skipped %+v", table.Name, s.Unreadable)
		}
	}
}

// A line that was cut anywhere is skipped or has the right time and client, and costs no other line.
func TestCutLinesAreNotMisread(t *testing.T) {
	want := traffic(2)
	for _, f := range accesslogtest.Formats {
		whole := f.Line(&want[0])
		next := f.Line(&want[1])
		var log strings.Builder
		log.WriteString(f.Header)
		for n := range len(whole) {
			log.WriteString(whole[:n] + "\n" + next + "\n")
		}
		got, _ := mustRead(t, log.String(), accesslog.Options{})
		intact := 0
		for _, g := range got {
			if g.Addr == want[1].Addr && g.Time.Equal(want[1].Time) {
				intact++
			} else if late := g.Time.Sub(want[0].Time); g.Addr != want[0].Addr || late < 0 || late > want[0].Duration {
				t.Errorf("%s: misread as %s", f.Name, describe(g))
			}
		}
		if intact != len(whole) {
			t.Errorf("%s: %d of %d whole lines were read", f.Name, intact, len(whole))
		}
	}
}

func sample(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile("../../../../shared/data/" + name)
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip("../shared/data is absent")
	} else if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestPublicSamples(t *testing.T) {
	for _, c := range []struct {
		file              string
		format            accesslog.Format
		requests, clients int
		has               string
	}{
		{"access.log.gz", accesslog.Combined, 10_000, 1753, "header:Referer"},
		{"logs/caddy-json.log", accesslog.JSON, 4, 4, "header:X-Forwarded-For"},
		{"logs/caddy-compose.log", accesslog.JSON, 4, 1, "header:Accept"},
		{"logs/haproxy.log", accesslog.HAProxy, 13, 5, "duration"},
		{"logs/iis-w3c.log", accesslog.W3C, 13, 8, "header:User-Agent"},
		{"logs/cloudfront-w3c.log", accesslog.W3C, 2, 1, "host"},
		{"logs/traefik-clf.log", accesslog.Combined, 2, 2, "duration"},
	} {
		t.Run(c.file, func(t *testing.T) {
			got, s := mustRead(t, sample(t, c.file), accesslog.Options{})
			clients := map[netip.Addr]bool{}
			for _, r := range got {
				clients[r.Addr] = true
				if !r.Addr.IsValid() || r.Method == "" || !strings.HasPrefix(r.Target, "/") || r.Status == 0 {
					t.Fatalf("incomplete: %s", describe(r))
				}
			}
			if len(got) != c.requests || len(clients) != c.clients || s.Skipped != 0 || !s.Has(c.has) ||
				!slices.Equal(s.Formats, []accesslog.Format{c.format}) {
				t.Errorf("%d clients, %+v", len(clients), s)
			}
		})
	}
}

func TestPublicSampleWithInvalidAddresses(t *testing.T) {
	log := sample(t, "logs/aws-alb.log")
	_, s, err := read(t, log, accesslog.Options{})
	if !errors.Is(err, accesslog.ErrNoRequests) || s.Skipped != 2 || !strings.Contains(s.Unreadable[0].Reason, "is not an IP address") {
		t.Errorf("%v, %+v", err, s)
	}
	if got, s := mustRead(t, log, mapped(t, "ip=none")); len(got) != 2 || s.Has("ip") || got[0].Status != 301 {
		t.Errorf("without addresses: %+v", s)
	}
}

// BenchmarkRead reports the time for one line.
func BenchmarkRead(b *testing.B) {
	records := traffic(20_000)
	run := func(name string, f accesslogtest.Format, wrappers ...accesslogtest.Wrapper) {
		b.Run(name, func(b *testing.B) {
			log := accesslogtest.Log(f, records, wrappers...)
			b.ReportAllocs()
			for b.Loop() {
				s, err := accesslog.Read(bytes.NewReader(log), accesslog.Options{}, func(*accesslog.Record) error { return nil })
				if err != nil || s.Requests != len(records) {
					b.Fatal(s, err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/line")
		})
	}
	for _, f := range accesslogtest.Formats {
		run(f.Name, f)
	}
	for _, w := range accesslogtest.Wrappers {
		run("combined+"+w.Name, accesslogtest.Formats[0], w)
	}
}
