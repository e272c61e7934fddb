package main

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/load"
)

const (
	hotRate, hotBurst = 1000, 100
	// hotRuns is how many runs at ten times the limit there are in each round.
	hotRuns = 4
	// hammerRate is the checks a second of a key that is denied.
	hammerRate = 20_000
	// hammerBatch is how many of them come in one request: one by one a processor may not answer
	// so many.
	hammerBatch = 4
)

// The figures of hot keys.
const (
	hotOffered  = "hot key, tenfold: offered/s"
	hotExcess   = "hot key, tenfold: admitted beyond rate x t + burst"
	hotNoHop    = "hot key, tenfold: % without a hop"
	hotMessages = "hot key, tenfold: calls between nodes/s"
	hotMoving   = "hot key, 90 %, moving: % admitted"
	hammered    = "denied key: offered/s"
	ownerIdle   = "denied key: owner's % of a processor, idle"
	ownerBusy   = "denied key: owner's % of a processor, hammered"
)

func (l *lab) hotKeys() error {
	s, err := l.murmurate(3)
	if err != nil {
		return err
	}
	denied, err := someKeys(1, func(key int64) (bool, error) { return ownedByFirst(s, "once", key) })
	if err != nil {
		return err
	}
	for round := range int64(l.rounds) {
		for i := range int64(hotRuns) {
			if err := l.tenfold(s, round*hotRuns+i); err != nil {
				return err
			}
		}
		if err := l.moving(s, -1-round); err != nil {
			return err
		}
		if err := l.hammer(s, denied[0]); err != nil {
			return err
		}
	}
	return nil
}

// crowd is checks of one hot key.
type crowd struct {
	key   int64
	rate  float64
	lasts time.Duration
	node  func(n int64) int64 // that gets the n-th
}

// offer returns what came of a crowd, and how many of it were admitted.
func (l *lab) offer(s *system, c crowd) (*load.Result, float64) {
	nodes, leave := connectAll(s.http)
	defer leave()
	body := fmt.Appendf(nil, `{"policy":"hot","key":%q}`, appendKey(nil, c.key))
	var admitted atomic.Int64
	got := load.Run(l.ctx, load.Options{Callers: connections, Rate: c.rate, Duration: c.lasts}, func(caller int, n int64) error {
		answer, err := nodes[c.node(n)][caller].post(single.path, body)
		if bytes.HasPrefix(answer, []byte(`{"allowed":true`)) {
			admitted.Add(1)
		} else if err == nil && !bytes.HasPrefix(answer, []byte(`{"allowed":false`)) {
			err = fmt.Errorf("no decision: %s", answer)
		}
		return err
	})
	return got, float64(admitted.Load())
}

func (l *lab) tenfold(s *system, key int64) error {
	before, err := forwards(s)
	if err != nil {
		return err
	}
	got, admitted := l.offer(s, crowd{key, 10 * hotRate, l.length, func(n int64) int64 { return n % 3 }})
	if got.Err != nil {
		return got.Err
	}
	after, err := forwards(s)
	seconds, offered := got.Took.Seconds(), float64(got.Calls)
	l.figures.add(hotOffered, offered/seconds)
	l.figures.add(hotExcess, admitted-hotRate*seconds-hotBurst)
	l.figures.add(hotNoHop, 100*(1-(after-before)/offered))
	l.figures.add(hotMessages, (after-before)/seconds)
	return err
}

// moving sends one node eight checks in ten, and every two seconds another one.
func (l *lab) moving(s *system, key int64) error {
	const rate = hotRate * 9 / 10
	got, admitted := l.offer(s, crowd{key, rate, 6 * time.Second, func(n int64) int64 { return (n/(2*rate) + max(n%10-7, 0)) % 3 }})
	l.figures.add(hotMoving, 100*admitted/float64(got.Calls))
	return got.Err
}

// hammer asks the other nodes for a key of the first.
func (l *lab) hammer(s *system, key int64) error {
	alone, err := idle(s.processes[:1], l.length)
	if err != nil {
		return err
	}
	busy, err := during(s.processes[:1], func() error {
		got := l.deny(s, key)
		l.figures.add(hammered, hammerBatch*float64(got.Calls)/got.Took.Seconds())
		return got.Err
	})
	l.figures.add(ownerIdle, 100*alone.cpu.Seconds()/l.length.Seconds())
	l.figures.add(ownerBusy, 100*busy.cpu.Seconds()/l.length.Seconds())
	return err
}

// deny has the second and the third node deny a key, but for its first check.
func (l *lab) deny(s *system, key int64) *load.Result {
	nodes, leave := connectAll(s.http[1:])
	defer leave()
	once := batch
	once.before = `{"policy":"once","key":"`
	body := once.body(nil, slices.Repeat([]int64{key}, hammerBatch))
	return load.Run(l.ctx, load.Options{Callers: connections, Rate: hammerRate / hammerBatch, Duration: l.length}, func(caller int, n int64) error {
		answer, err := nodes[n%2][caller].post(once.path, body)
		if err == nil && bytes.Count(answer, []byte(`{"allowed":false`)) < hammerBatch-1 {
			err = fmt.Errorf("not denied: %.400s", answer)
		}
		return err
	})
}

// connectAll is connect for each address.
func connectAll(addrs []string) (nodes [][]conn, leave func()) {
	var leaves []func()
	for _, addr := range addrs {
		conns, leave := connect(addr, connections)
		nodes, leaves = append(nodes, conns), append(leaves, leave)
	}
	return nodes, func() {
		for _, leave := range leaves {
			leave()
		}
	}
}

// forwards is how many calls the nodes have sent each other.
func forwards(s *system) (sum float64, err error) {
	for _, addr := range s.http {
		page, err := get(addr, "/metrics")
		if err != nil {
			return 0, err
		}
		for line := range strings.Lines(string(page)) {
			if strings.HasPrefix(line, "murmurate_forward_calls_total{") {
				n, err := strconv.ParseFloat(strings.Fields(line)[1], 64)
				if err != nil {
					return 0, err
				}
				sum += n
			}
		}
	}
	return sum, nil
}
