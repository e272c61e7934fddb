// Bench measures Murmurate beside other servers, on loopback, and stores the results in figures.json.
// From those and page.md it writes docs/reference/performance.md and the figures in the project's README.
// README.md in this directory says what it needs, how to run it, and how each figure is taken.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// group is a set of measurements. Only its own servers run while it is measured.
type group struct {
	name    string
	measure func(*lab) error
}

var groups = []group{
	{"service", (*lab).service},
	{"policies", comparing(oneVsThreePolicies)},
	{"roundtrips", (*lab).roundTrips},
	{"leases", comparing(checkVsLease)},
	{"large", comparing(smallVsLargeLog, smallVsLargeSlots, smallVsLargeReceipts, smallVsLargeSet)},
	{"lists", (*lab).longLists},
	{"embedded", (*lab).embedded},
	{"local", comparing(limitVsHTTPRate)},
	{"everyday", onTwoCores((*lab).everyday)},
	{"cluster", comparing(oneVsThree, batchOneVsThree)},
	{"http", comparing(checkVsEmpty, gatewayVsEmpty, checkVsRedisRate, checkVsGuberHTTP, checkVsGuberGRPC)},
	{"batches", comparing(batchVsGuber, clusterBatchVsGuber)},
	{"tls", comparing(tlsVsPlain)},
	{"client", comparing(clientVsRequests)},
	{"lone", (*lab).loneCallers},
	{"redis", comparing(increxVsRedis, pipelineVsRedis)},
	{"scripts", comparing(expressScriptVsRedis, gcraScriptVsRedis)},
	{"envoy", comparing(envoyVsEmpty)},
	{"quotas", (*lab).quotas},
	{"usage", (*lab).usageLists},
	{"latency", (*lab).latency},
	{"overload", (*lab).overload},
	{"hot", (*lab).hotKeys},
	{"wait", (*lab).waits},
	{"memory", (*lab).memory},
	{"readers", (*lab).readers},
	{"take", (*lab).take},
	{"middleware", (*lab).middleware},
	{"frameworks", (*lab).frameworks},
	{"floods", (*lab).floods},
	{"idle", onTwoCores((*lab).idle)},
}

func main() {
	var all []string
	for _, g := range groups {
		all = append(all, g.name)
	}
	l := new(lab)
	names := flag.String("groups", strings.Join(all, ","), "what to measure; "+dataFile+" keeps the figures of the other groups")
	rounds := flag.Int("rounds", minStarts*roundsPerStart, fmt.Sprint("how often each ratio is measured; the servers are started once for every ", roundsPerStart))
	flag.DurationVar(&l.length, "length", 150*time.Millisecond, "the length of one run")
	flag.TextVar(&l.only, "only", regexp.MustCompile(""), "measure only the comparisons and latencies whose names match, and write nothing")
	flag.StringVar(&l.profiles, "profile", "", "instead of measuring, write a CPU profile of each node under each load to this `directory`")
	flag.StringVar(&l.against, "against", "", "instead of the groups, compare Murmurate's runs with those of this `commit`, and write nothing")
	flag.BoolVar(&l.pgo, "pgo", false, "instead of measuring, write "+releaseProfile+", the profile for release builds")
	flag.BoolVar(&l.prebuilt, "prebuilt", false, "use the programs that are in .bin, instead of building them")
	flag.Parse()
	l.starts = max(1, *rounds/roundsPerStart)
	if l.profiles != "" {
		l.starts = 1
	}
	l.rounds = *rounds / l.starts
	if err := l.run(strings.FieldsFunc(*names, func(r rune) bool { return r == ',' })); err != nil {
		log.Fatal(err)
	}
}

// run measures the named groups, and goes on to the next if one fails.
func (l *lab) run(names []string) error {
	var chosen []group
	for _, name := range names {
		i := slices.IndexFunc(groups, func(g group) bool { return g.name == name })
		if i < 0 {
			return fmt.Errorf("-groups: unknown group %q; -help lists them", name)
		}
		chosen = append(chosen, groups[i])
	}
	if l.against != "" {
		chosen = []group{{"against", (*lab).againstCommit}}
	}
	if l.rounds < 1 || l.length <= 0 {
		return errors.New("-rounds and -length must be more than 0")
	}
	if len(chosen) == 0 {
		return publish(nil)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer l.close()
	if err := l.open(ctx); err != nil {
		return err
	}
	if l.pgo {
		l.figures = make(figures)
		return l.writeReleaseProfile()
	}
	var failures []error
	for _, g := range chosen {
		if err := l.runGroup(g); err != nil {
			log.Printf("%s failed: %v", g.name, err)
			failures = append(failures, fmt.Errorf("group %s failed, and keeps its earlier figures: %w", g.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(failures...)
}

func (l *lab) runGroup(g group) error {
	l.building = 0
	began := time.Now()
	measured, err := l.overStarts(g)
	log.Printf("%s took %v, and %v to build", g.name, (time.Since(began) - l.building).Round(time.Second), l.building.Round(time.Second))
	fmt.Print(measured)
	if err != nil || l.starts < minStarts || l.only.String() != "" || l.against != "" {
		return err
	}
	return publish(map[string]record{g.name: {l.setup(), measured}})
}
