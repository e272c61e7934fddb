package suggest

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/replay"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var start = time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC)

type records []accesslog.Record

func (rs records) sorted() records {
	slices.SortStableFunc(rs, func(a, b accesslog.Record) int { return a.Time.Compare(b.Time) })
	return rs
}

func (rs records) log() Log { return Log{int64(len(rs)), rs.each} }

func (rs records) each(_ string, visit func(*accesslog.Record) error) error {
	for i := range rs {
		if err := visit(&rs[i]); err != nil {
			return err
		}
	}
	return nil
}

func request(client int, at time.Duration, target string) accesslog.Record {
	addr := netip.AddrFrom4([4]byte{10, byte(client >> 16), byte(client >> 8), byte(client)})
	return accesslog.Record{Time: start.Add(at), Addr: addr, Method: "GET", Target: target}
}

// randomLog has clients of very different appetites, which come in sessions.
func randomLog(seed uint64) (rs records) {
	random := rand.New(rand.NewPCG(seed, 1))
	span := []time.Duration{2 * time.Minute, time.Hour, 48 * time.Hour}[seed%3]
	resolution := []time.Duration{time.Second, time.Millisecond}[seed%2]
	paths := []string{"/search?q=%d", "/users/%d", "/users/%d", "/users/me?%d", "/users/%d/orders", "/p%dx"}
	for client := range 300 {
		gap := float64(span) / 200 * math.Exp(random.NormFloat64())
		for range 1 + random.IntN(2) {
			at := time.Duration(random.Int64N(int64(span)))
			for range int(min(1+math.Exp(1.3*random.NormFloat64()), 200)) {
				at += time.Duration(gap * random.ExpFloat64())
				rs = append(rs, request(client, (at%span).Truncate(resolution), fmt.Sprintf(paths[random.IntN(len(paths))], random.IntN(900))))
			}
		}
	}
	return rs.sorted()
}

func suggested(t testing.TB, rs records, o Options) *Result {
	t.Helper()
	o.Spare = cmp.Or(o.Spare, 99*onePercent)
	o.HTTP = cmp.Or(o.HTTP, &config.Default().HTTP)
	if o.Key == nil {
		o.Key = []string{"ip"}
	}
	if _, err := o.Fields(); err != nil {
		t.Fatal(err)
	}
	r, err := Suggest(rs.log(), o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// load reads the printed configuration as a node does.
func load(t *testing.T, r *Result) (*config.Config, []policy.Policy) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "murmurate.yaml")
	if err := os.WriteFile(file, []byte(r.YAML()), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatalf("%v\n%s", err, r.YAML())
	}
	set, err := cfg.PolicySet()
	if err != nil {
		t.Fatal(err)
	}
	return cfg, set.Policies()
}

// outcome is what the real policy engine and limiter deny.
type outcome struct {
	total    Denied
	byPolicy map[string]Denied
}

func replayFile(t *testing.T, rs records, cfg *config.Config, policies []policy.Policy) outcome {
	t.Helper()
	set, err := policy.NewSet(policies...)
	if err != nil {
		t.Fatal(err)
	}
	attributes, err := replay.NewRequest(&cfg.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1 << 16})
	var results [1]limiter.Result
	allowed := func(at time.Time, a *policy.Applied, op limiter.Op) bool {
		call := limiter.Call{Op: op, Subject: new(cluster.Identity).Subject(a.Plan.Namespace(), a.Key), Charges: a.Charges(nil)}
		if err := table.Do(limiter.At(at.UnixNano()), &call, results[:]); err != nil {
			t.Fatal(err)
		}
		return results[0].Allowed
	}
	o := outcome{byPolicy: map[string]Denied{}}
	seen := map[[2]string]bool{}
	count := func(d Denied, name, key string) Denied {
		d.Requests++
		if !seen[[2]string{name, key}] {
			seen[[2]string{name, key}] = true
			d.Clients++
		}
		return d
	}
	var applied []policy.Applied
	for i := range rs {
		attributes.Set(&rs[i])
		applied, err = set.Match(applied[:0], attributes, policy.MatchOptions{})
		if err != nil {
			t.Fatal(err)
		}
		applied = slices.DeleteFunc(applied, func(a policy.Applied) bool { return a.Exempt })
		admitted := true
		op := limiter.Peek
		if len(applied) == 1 {
			op = limiter.Take
		}
		for j := range applied {
			if a := &applied[j]; !allowed(rs[i].Time, a, op) {
				name := a.Plan.Policy().Name
				admitted = false
				o.byPolicy[name] = count(o.byPolicy[name], name, a.Key)
			}
		}
		if !admitted {
			o.total = count(o.total, "", applied[0].Key)
		} else if op == limiter.Peek {
			for j := range applied {
				allowed(rs[i].Time, &applied[j], limiter.Take)
			}
		}
	}
	return o
}
