package scenario

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

// load makes checks at a steady rate in the background. A check does not wait for the previous
// one.
type load struct {
	target
	every time.Duration
	time  time.Duration
	keys  int
}

func parseLoad(in *args) step {
	l := &load{target: parseTarget(in, true), keys: in.number("keys", 0, 0)}
	rate := in.option("rate", "")
	perSecond, ok := strings.CutSuffix(rate, "/s")
	n, err := strconv.Atoi(perSecond)
	if !ok || err != nil || n < 1 || n > 1_000_000 {
		in.errorf("rate must be checks per second such as 100/s, got %q", rate)
		n = 1
	}
	l.every = time.Second / time.Duration(n)
	l.time = in.duration("for", in.option("for", ""))
	return l
}

func (l *load) run(r *run) (answer, error) {
	take, err := r.checkFuncFor(l.policy)
	if err != nil {
		return nil, err
	}
	if _, err := r.candidates(l.via); err != nil {
		return nil, err
	}
	request := l.request(r)
	tally := r.tally // later loads have another
	own := &startedLoad{tally: newTally(), done: make(chan struct{})}
	r.lastLoads[l.key] = own
	r.loads.Go(func() {
		var calls sync.WaitGroup
		defer close(own.done)
		defer calls.Wait()
		begun := time.Now()
		for i := 0; time.Duration(i)*l.every < l.time && !r.ended(); i++ {
			time.Sleep(time.Until(begun.Add(time.Duration(i) * l.every)))
			nodes, err := r.candidates(l.via)
			if err != nil { // no selected node is running
				continue
			}
			one := request
			if l.keys > 0 {
				one.Key = fmt.Sprint(request.Key, i%l.keys)
			}
			m := nodes[i%len(nodes)]
			calls.Go(func() {
				c := take(m, one)
				tally.add(c)
				own.tally.add(c)
			})
		}
	})
	return nil, nil
}

// ended reports whether the run has ended.
func (r *run) ended() bool {
	select {
	case <-r.ending:
		return true
	default:
		return false
	}
}

// awaitLoads waits for all loads to end, and outputs their totals.
type awaitLoads struct{}

func (awaitLoads) run(r *run) (answer, error) {
	r.loads.Wait()
	a := r.tally.answer()
	r.tally = newTally()
	return a, nil
}

// startedLoad is a load that has been started.
type startedLoad struct {
	tally *tally
	done  chan struct{} // closed when it has ended
}

// awaitLoad is like awaitLoads for the last load of one key. Other loads continue.
type awaitLoad struct{ key string }

func (a awaitLoad) run(r *run) (answer, error) {
	l := r.lastLoads[a.key]
	if l == nil {
		return nil, fmt.Errorf("there was no load of %s", a.key)
	}
	<-l.done
	return l.tally.answer(), nil
}
