// Bench measures Murmurate beside the floor and its peers, on loopback, and writes
// docs/benchmarks.md. It needs Linux, two processors, user namespaces, taskset and
// redis-server 8.8 or later; the rest it builds. From this directory:
//
//	go run .                        # everything, in some ten minutes
//	go run . -groups protocols      # Redis and Envoy only, in two minutes; other figures stay
//	go run . -groups hot -rounds 1  # a look; fewer than five rounds write nothing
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
	"strings"
	"syscall"
	"time"
)

// leastRounds is of how many runs a median is that is written down.
const leastRounds = 5

// groups are measured one after the other. What is compared is in one group.
var groups = map[string]func(*lab) error{
	"table":     (*lab).table,
	"memory":    (*lab).memory,
	"checks":    (*lab).checks,
	"hot":       (*lab).hotKeys,
	"protocols": (*lab).protocols,
}

func main() {
	l := &lab{figures: make(figures)}
	names := flag.String("groups", "table,memory,checks,hot,protocols", "what to measure; the page keeps its other figures")
	flag.IntVar(&l.rounds, "rounds", leastRounds, "how often each figure is measured")
	flag.DurationVar(&l.length, "length", 2*time.Second, "of one run")
	flag.TextVar(&l.only, "only", regexp.MustCompile(""), "a pattern for the names of the runs of the groups checks and protocols to make; nothing is written then")
	flag.Parse()
	if err := l.run(strings.FieldsFunc(*names, func(r rune) bool { return r == ',' })); err != nil {
		log.Fatal(err)
	}
}

func (l *lab) run(names []string) error {
	for _, name := range names {
		if groups[name] == nil {
			return fmt.Errorf("-groups: %q is none of table, memory, checks, hot and protocols", name)
		}
	}
	if l.rounds < 1 || l.length <= 0 {
		return errors.New("-rounds and -length must be more than 0")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer l.close()
	if err := l.open(ctx); err != nil {
		return err
	}
	for _, name := range names {
		log.Println("measuring:", name)
		if err := errors.Join(groups[name](l), ctx.Err()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		l.stopAll()
	}
	fmt.Print(l.figures.aims(), "\n", l.figures.runs(), "\n", l.figures.comparisons(), "\n", l.figures.others())
	if l.rounds < leastRounds || l.only.String() != "" {
		return nil
	}
	return l.publish(names)
}
