package main

import (
	"path/filepath"
	"strconv"
	"strings"
)

// table runs the benchmarks of the counters' table, in process.
func (l *lab) table() error {
	program := filepath.Join(l.dir, "limiter.test")
	if _, err := l.output("go", "-C", "..", "test", "-c", "-o", program, "./limiter"); err != nil {
		return err
	}
	for range l.rounds {
		for _, b := range []struct{ pattern, cpus string }{
			{"TakeHot/token_bucket|TakeMillion|TakeAhead|Harness|MemoryRead", "1"},
			{"TakeMillion/uniform", "2"},
			{"TakeAmong", "2"}, // so that the collector has a processor while the table grows
		} {
			out, err := l.output(program, "-test.run=^$", "-test.bench="+b.pattern, "-test.cpu="+b.cpus, "-test.benchtime=4000000x")
			if err != nil {
				return err
			}
			l.figures.addBenchmarks(out)
		}
	}
	return nil
}

// addBenchmarks takes in what go test -bench has printed, as "NAME: UNIT".
func (f figures) addBenchmarks(out string) {
	for line := range strings.Lines(out) {
		rest, ok := strings.CutPrefix(line, "Benchmark")
		fields := strings.Fields(rest)
		for i := 2; ok && i+1 < len(fields); i += 2 {
			if value, err := strconv.ParseFloat(fields[i], 64); err == nil && fields[i+1] != "B/op" {
				f.add(fields[0]+": "+fields[i+1], value)
			}
		}
	}
}
