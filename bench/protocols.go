package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const pipelineDepth = 32

// The runs of the group protocols, by the names that they have on the page.
const (
	redisPlain     = "INCREX, Redis"
	oursPlain      = "INCREX, Murmurate"
	redisPipelined = "INCREX, pipelines of 32, Redis"
	oursPipelined  = "INCREX, pipelines of 32, Murmurate"
	emptyGRPC      = "ShouldRateLimit, empty handler"
	oursEnvoy      = "ShouldRateLimit, Murmurate"
)

// The use that the server and the load make of their processors.
const busy, loadBusy = ": % busy", ": load's % busy"

// envoyRules keep the limit that every contender keeps.
var envoyRules = fmt.Sprintf(`domain: bench
descriptors:
  - {key: user, rate_limit: {unit: month, requests_per_unit: %d}}
`, limitCount)

// generator loads the server at addr until a time, and returns how many calls it admitted.
// Any other answer is an error.
type generator func(addr string, until time.Time) (calls int, err error)

// protocolRun is one kind of load on a server of its own.
type protocolRun struct {
	name string
	// baseline names the run that this one is compared with, if any.
	baseline string
	start    func(*lab) (*system, error)
	load     generator
}

var protocolRuns = []protocolRun{
	{redisPlain, "", (*lab).redisServer, increx(1)},
	{oursPlain, redisPlain, (*lab).redisNode, increx(1)},
	{redisPipelined, "", (*lab).redisServer, increx(pipelineDepth)},
	{oursPipelined, redisPipelined, (*lab).redisNode, increx(pipelineDepth)},
	{emptyGRPC, "", (*lab).emptyHandler, shouldRateLimit},
	{oursEnvoy, emptyGRPC, (*lab).envoyNode, shouldRateLimit},
}

// protocols has the runs take turns, after one round that warms up and does not count.
func (l *lab) protocols() (err error) {
	chosen := slices.DeleteFunc(slices.Clone(protocolRuns), func(r protocolRun) bool { return !l.only.MatchString(r.name) })
	servers := make([]*system, len(chosen))
	for i, r := range chosen {
		if servers[i], err = r.start(l); err != nil {
			return err
		}
	}
	into := make(figures)
	for range 1 + l.rounds {
		for i, r := range chosen {
			if err := l.ctx.Err(); err != nil {
				return err
			}
			if err := r.measure(servers[i], l.length, into); err != nil {
				return fmt.Errorf("%s: %w", r.name, err)
			}
		}
		into = l.figures
	}
	return nil
}

func (r protocolRun) measure(s *system, length time.Duration, into figures) error {
	calls, began := 0, time.Now()
	var own usage
	used, err := during(s.processes, func() (err error) {
		own, err = during([]process{process(os.Getpid())}, func() (err error) {
			calls, err = r.load(s.other, began.Add(length))
			return err
		})
		return err
	})
	if err != nil {
		return err
	}
	took := time.Since(began).Seconds()
	into.add(r.name+rate, float64(calls)/took)
	into.add(r.name+cpu, used.cpu.Seconds()/float64(calls)*1e6)
	into.add(r.name+busy, used.cpu.Seconds()/took*100)
	into.add(r.name+loadBusy, own.cpu.Seconds()/took*100)
	return nil
}

// comparisons is the table of the group protocols.
func (f figures) comparisons() string {
	var b strings.Builder
	b.WriteString("| run | calls/s | CPU µs per call | % busy: server, load | rate / row above | CPU / row above |\n|---|---|---|---|---|---|\n")
	for _, r := range protocolRuns {
		if len(f[r.name+rate]) == 0 {
			continue
		}
		ratios := "|"
		if len(f[r.baseline+rate]) > 0 {
			ratios = fmt.Sprintf("%v | %v", f[r.name+rate].over(f[r.baseline+rate]), f[r.name+cpu].over(f[r.baseline+cpu]))
		}
		fmt.Fprintf(&b, "| %s | %v | %v | %s, %s | %s |\n", r.name, f[r.name+rate], f[r.name+cpu],
			digits(f[r.name+busy].median()), digits(f[r.name+loadBusy].median()), ratios)
	}
	return b.String()
}

func (l *lab) redisNode() (*system, error) { return l.defaultNode("--redis") }

func (l *lab) envoyNode() (*system, error) {
	dir, err := os.MkdirTemp(l.dir, "domains")
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "bench.yaml"), []byte(envoyRules), 0o600); err != nil {
		return nil, err
	}
	return l.defaultNode("--grpc", "MURMURATE_GRPC_DOMAINS_DIR="+dir)
}

// defaultNode starts a node with default settings and the listener that flag opens.
func (l *lab) defaultNode(flag string, env ...string) (*system, error) {
	program, err := l.program("..", "./cmd/murmurate")
	if err != nil {
		return nil, err
	}
	at, err := l.addresses(1, 4)
	if err != nil {
		return nil, err
	}
	s := &system{http: at[:1], other: at[3]}
	if err := s.add(l, env, program, "serve", "--http", at[0], "--gossip", at[1], "--peer", at[2], flag, at[3]); err != nil {
		return nil, err
	}
	return s, s.awaitPage(l, "/readyz", "")
}

func (l *lab) emptyHandler() (*system, error) {
	program, err := l.program(".", "./emptyrls")
	if err != nil {
		return nil, err
	}
	at, err := l.addresses(1, 1)
	if err != nil {
		return nil, err
	}
	s := &system{other: at[0]}
	if err := s.add(l, nil, program, "-listen", s.other); err != nil {
		return nil, err
	}
	return s, s.awaitPort(l)
}
