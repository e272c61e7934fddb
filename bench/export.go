package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"time"
)

const (
	fewRows      = 100_000
	exportRounds = 3
	mebibyte     = 1 << 20
	// rowsPerKey is the number of exported quotas. With only one, filling the nodes would take minutes.
	rowsPerKey = 4
)

// exportConfig has the policy that is exported, and two for the checks meanwhile.
var exportConfig = `policies:
- name: default
  store_keys: true
  limits:
  - {name: calls, algorithm: quota, rate: 1000/year}
  - {name: searches, algorithm: quota, rate: 1000/year}
  - {name: uploads, algorithm: quota, rate: 1000/year}
  - {name: reports, algorithm: quota, rate: 1000/year}
- {name: durable, limits: [{algorithm: quota, rate: 1000/year}]}
- {name: ordinary, ` + limitYAML + "}"

var exportNodes = &contender{nodes{count: 3, config: exportConfig, disks: true}.start}

// The figures of exports.
const (
	exportTimeRatio   = "Export of 1,000,000 rows / 100,000: time"
	exportMemoryRatio = "Export of 1,000,000 rows / 100,000: peak memory of the CLI"
	exportP99Ratio    = " checks: p99 during an export / without"
)

// usageLists is the group usage. Filling its nodes takes long, so they are started only once.
func (l *lab) usageLists() error {
	if !l.lastStart {
		return nil
	}
	if l.only.MatchString(exportTimeRatio) {
		if err := l.exports(); err != nil {
			return err
		}
		l.stopAll()
	}
	if l.only.MatchString(twelveVsOnePeriod) {
		return l.keptPeriods()
	}
	return nil
}

func (l *lab) exports() error {
	// Each size has its own cluster, so that the small export does not scan the large one's keys.
	small, err := l.clusterWithRows(fewRows)
	if err != nil {
		return err
	}
	large, err := l.clusterWithRows(manyKeys)
	if err != nil {
		return err
	}
	for range exportRounds {
		few, fewErr := l.measureExport(small, fewRows)
		many, manyErr := l.measureExport(large, manyKeys)
		if err := errors.Join(fewErr, manyErr); err != nil {
			return err
		}
		l.figures.add(exportTimeRatio, many.took.Seconds()/few.took.Seconds())
		l.figures.add(exportMemoryRatio, float64(many.peakOfCLI)/float64(few.peakOfCLI))
	}
	if err := small.kill(); err != nil {
		return err
	}
	if err := l.latencyDuringExports(large, "ordinary", 10*everydayRate); err != nil {
		return err
	}
	return l.latencyDuringExports(large, "durable", everydayRate)
}

func exportOf(rows int) string { return "Export of " + digits(float64(rows)) + " rows" }

func (l *lab) clusterWithRows(rows int) (*system, error) {
	s, err := exportNodes.start(l)
	if err != nil {
		return nil, err
	}
	if err := l.fill(s, rows/rowsPerKey); err != nil {
		return nil, err
	}
	filled, err := usageOf(s.processes[0])
	l.figures.add(exportOf(rows)+": MiB of the node before", float64(filled.resident)/mebibyte)
	return s, err
}

// measureExport records one export of a cluster that must have that many rows.
func (l *lab) measureExport(s *system, rows int) (exported, error) {
	got, err := l.export(l.ctx, s, "current")
	if err != nil {
		return got, err
	}
	if got.rows != rows {
		return got, fmt.Errorf("the export has %d rows, want %d", got.rows, rows)
	}
	name := exportOf(rows)
	l.figures.add(name+": seconds", got.took.Seconds())
	l.figures.add(name+": peak MiB of the CLI", float64(got.peakOfCLI)/mebibyte)
	l.figures.add(name+": peak MiB of the node", float64(got.peakOfNode)/mebibyte)
	return got, nil
}

// exported describes one run of murmurate usage. The peaks are resident bytes.
type exported struct {
	rows                  int
	took                  time.Duration
	peakOfCLI, peakOfNode int64
}

type lineCounter struct{ lines int }

func (c *lineCounter) Write(p []byte) (int, error) {
	c.lines += bytes.Count(p, []byte("\n"))
	return len(p), nil
}

// export has the CLI write the policy default as CSV, through the first node.
func (l *lab) export(ctx context.Context, s *system, period string) (got exported, err error) {
	program, err := l.program("..", "./cmd/murmurate")
	if err != nil {
		return got, err
	}
	// The CLI inherits the load's processor. At the idle priority it does not delay the generator,
	// whose delays would count as the nodes' latency.
	cmd := exec.CommandContext(ctx, "chrt", "--idle", "0", //nolint:gosec // its own program
		program, "usage", "--policy", "default", "--period", period, "-o", "csv", "--server", "http://"+s.http[0])
	var csv lineCounter
	var stderr bytes.Buffer
	cmd.Stdout = &csv
	cmd.Stderr = &stderr
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return got, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()

	// The kernel's own peaks would include the filling of the node, and this process before the exec.
	samples := time.Tick(20 * time.Millisecond)
	for {
		select {
		case <-samples:
			cli, _ := usageOf(process(cmd.Process.Pid)) // it may just have ended
			node, _ := usageOf(s.processes[0])          // if it has ended, the CLI fails
			got.peakOfCLI = max(got.peakOfCLI, cli.resident)
			got.peakOfNode = max(got.peakOfNode, node.resident)
		case err := <-ended:
			if err != nil {
				return got, fmt.Errorf("murmurate usage: %w\n%s", err, &stderr)
			}
			got.took = time.Since(began)
			got.rows = csv.lines - 1 // the header
			return got, nil
		}
	}
}

// whileExporting runs one export after another until do returns.
func (l *lab) whileExporting(s *system, do func() error) error {
	ctx, cancel := context.WithCancel(l.ctx)
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			if _, err := l.export(ctx, s, "current"); err != nil && ctx.Err() == nil {
				ended <- err
				return
			}
		}
	}()
	err := do()
	cancel()
	return errors.Join(err, <-ended)
}

// latencyDuringExports checks a policy at a fixed rate, in turn without an export and during one.
// Percentiles are taken over all rounds, because one round has too few durable checks.
func (l *lab) latencyDuringExports(s *system, policy string, perSecond int) error {
	const seconds = 3
	g, err := l.newGenerator(checkOf(policy), s.http[:1], nil, latencyConnections)
	if err != nil {
		return err
	}
	send := func(requests int, times *[]time.Duration) error {
		observe := func(d time.Duration) { *times = append(*times, d) }
		got, err := g.run(schedule{length: math.MaxInt64, requests: requests, rate: float64(perSecond), observe: observe})
		if err == nil && got.refused > 0 {
			return fmt.Errorf("%d %s checks were refused", got.refused, policy)
		}
		return err
	}
	var warmUp, quiet, busy []time.Duration
	if err := send(latencyConnections, &warmUp); err != nil {
		return err
	}
	for range exportRounds {
		if err := send(seconds*perSecond, &quiet); err != nil {
			return err
		}
		if err := l.whileExporting(s, func() error { return send(seconds*perSecond, &busy) }); err != nil {
			return err
		}
	}
	l.figures.add(policy+" checks without an export"+p99, percentile(quiet, 99))
	l.figures.add(policy+" checks during an export"+p99, percentile(busy, 99))
	l.figures.add(policy+exportP99Ratio, percentile(busy, 99)/percentile(quiet, 99))
	return nil
}
