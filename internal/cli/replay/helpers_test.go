package replay

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/testkit"
)

var noon = time.Date(2025, 3, 3, 12, 0, 0, 0, time.UTC)

func writeConfig(t testing.TB, yaml string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "murmurate.yaml")
	if err := os.WriteFile(path, []byte(yaml), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func configOf(t testing.TB, yaml string) Config {
	t.Helper()
	cfg, _, err := Load(config.Source{File: writeConfig(t, yaml)})
	if err != nil {
		t.Fatal(err)
	}
	return Config{Name: "new.yaml", Config: cfg}
}

// run replays records as the command does, so that a field that Fields forgets is missed.
func run(t testing.TB, records []accesslog.Record, yaml string, against ...string) *Report {
	t.Helper()
	var other *Config
	if len(against) > 0 {
		other = &Config{Name: "old.yaml", Config: configOf(t, against[0]).Config}
	}
	r := testkit.Value(New(configOf(t, yaml), other))
	sorted := accesslog.NewSorter(r.Fields())
	defer sorted.Close()
	for i := range records {
		if err := sorted.Add(&records[i]); err != nil {
			t.Fatal(err)
		}
	}
	if err := sorted.Each(r.Add); err != nil {
		t.Fatal(err)
	}
	return testkit.Value(r.Report(10))
}

// get is a request from 192.0.2.host, with headers as pairs of name and value.
func get(second int, host byte, target string, headers ...string) accesslog.Record {
	r := accesslog.Record{Time: at(second), Addr: netip.AddrFrom4([4]byte{192, 0, 2, host}), Method: "GET", Target: target}
	for i := 0; i < len(headers); i += 2 {
		r.Headers = append(r.Headers, accesslog.Field{Name: headers[i], Value: headers[i+1]})
	}
	return r
}

func at(second int) time.Time { return noon.Add(time.Duration(second) * time.Second) }

// address is the i-th of many.
func address(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
}
