package main

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/accesslog/accesslogtest"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	dailyLimit    = 20
	secondsPerDay = 86400
)

// dailyCount is what a limit of 20 a day does to a log.
type dailyCount struct {
	Admitted      int `json:"admitted"`
	Denied        int `json:"denied"`
	Clients       int `json:"clients"`
	ClientsDenied int `json:"clients_denied"`
}

// countDaily uses none of the product's code. A sliding window also counts the share of
// yesterday's requests that the last 24 hours still cover.
func countDaily(records []accesslog.Record, sliding bool) (c dailyCount) {
	times := make(map[netip.Addr][]int64)
	for _, r := range records {
		times[r.Addr] = append(times[r.Addr], r.Time.Unix())
	}
	for _, seconds := range times {
		slices.Sort(seconds)
		admitted := make(map[int64]int64)
		deniedBefore := c.Denied
		for _, s := range seconds {
			day := s / secondsPerDay
			used := (admitted[day] + 1) * secondsPerDay
			if sliding {
				used += admitted[day-1] * (secondsPerDay - s%secondsPerDay)
			}
			if used <= dailyLimit*secondsPerDay {
				admitted[day]++
				c.Admitted++
			} else {
				c.Denied++
			}
		}
		c.Clients++
		c.ClientsDenied += min(c.Denied-deniedBefore, 1)
	}
	return c
}

// checkDaily replays original, and then its records shuffled and split into two files in
// every format. Each replay must agree with countDaily.
func checkDaily(t *testing.T, original string, records []accesslog.Record) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	configFor := func(algorithm string) string {
		return write(algorithm+".yaml", fmt.Appendf(nil, "policies: [{name: daily, limits: [{algorithm: %s, rate: %d/day}]}]", algorithm, dailyLimit))
	}
	command := []string{"replay", "-o", "json", "--config", configFor("fixed_window"), "--against", configFor("sliding_window")}
	fixed := countDaily(records, false)
	sliding := countDaily(records, true)
	if fixed.Denied == 0 || sliding.Denied <= fixed.Denied {
		t.Fatalf("the log does not tell the algorithms apart: %+v and %+v", fixed, sliding)
	}
	t.Logf("fixed window: %+v, sliding window: %+v", fixed, sliding)

	var first string
	check := func(name string, logs ...string) {
		code, stdout, stderr := invoke(t, []string{"GOGC=100"}, slices.Concat(command, logs)...) // leave the collector of the tests alone
		var got struct {
			dailyCount
			Requests int        `json:"requests"`
			Skipped  int        `json:"skipped"`
			Against  dailyCount `json:"against"`
		}
		if err := json.Unmarshal([]byte(stdout), &got); err != nil || code != exitOK || stderr != "" {
			t.Fatalf("%s: exit code %d, %v: %s", name, code, err, stderr)
		}
		if got.dailyCount != fixed || got.Against != sliding || got.Requests != len(records) || got.Skipped != 0 {
			t.Errorf("%s: got %+v, want %+v against %+v", name, got, fixed, sliding)
		}
		before, rest, _ := strings.Cut(stdout, `"logs":[`)
		_, after, _ := strings.Cut(rest, "]")
		if first == "" {
			first = before + after
		} else if before+after != first {
			t.Errorf("%s: the report differs from that of the original log", name)
		}
	}
	check("original", original)
	rng := rand.New(rand.NewPCG(20, 1))
	for _, format := range accesslogtest.Formats {
		rng.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
		half := len(records) / 2
		check(format.Name, write("a.log", accesslogtest.Log(format, records[:half])), write("b.log", accesslogtest.Log(format, records[half:])))
	}
}

func TestReplayCountsPublicLog(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const path = "../../../shared/data/access.log.gz"
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip("the public log is absent")
	} else if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	content, err := io.ReadAll(unzipped)
	if err != nil {
		t.Fatal(err)
	}
	var records []accesslog.Record
	for line := range strings.Lines(string(content)) {
		words := strings.Fields(line)
		at, err := time.Parse("[02/Jan/2006:15:04:05-0700]", words[3]+words[4])
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, accesslog.Record{Time: at.UTC(), Addr: netip.MustParseAddr(words[0]), Method: words[5][1:], Target: words[6], Status: 200})
	}
	checkDaily(t, path, records)
}

func TestReplayCountsSyntheticLog(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(20, 2))
	hosts := rand.NewZipf(rng, 1.2, 2, 250)
	start := time.Date(2025, 2, 27, 10, 0, 0, 0, time.UTC)
	records := make([]accesslog.Record, 1000)
	for i := range records {
		records[i] = accesslog.Record{
			Time: start.Add(time.Duration(rng.IntN(3*secondsPerDay)) * time.Second),
			Addr: netip.AddrFrom4([4]byte{203, 0, 113, byte(hosts.Uint64())}), Method: "GET", Target: "/", Status: 200,
		}
	}
	path := filepath.Join(t.TempDir(), "access.log.gz")
	if err := os.WriteFile(path, accesslogtest.Log(accesslogtest.Formats[0], records, accesslogtest.Gzip), 0o600); err != nil {
		t.Fatal(err)
	}
	checkDaily(t, path, records)
}
