//go:build full

package clients

import (
	"fmt"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

type libraryRate struct{ limit, seconds int }

var (
	twoASecond  = libraryRate{2, 1}
	tenADay     = libraryRate{10, 86400}
	hundredADay = libraryRate{100, 86400}
)

// brokenConnection matches the errors of clients that do not repeat a command by themselves.
var brokenConnection = regexp.MustCompile(`Socket closed unexpectedly|ECONNRESET|EPIPE|^ConnectionError|ConnectionException|read error on connection|socket error|Send of \d+ bytes failed|went away|Connection lost`)

// libraryKey is a key that one library limits, with the record of its calls.
type libraryKey struct {
	libraryRate
	t         *testing.T
	name      string
	library   redisLibrary
	instances []appInstance

	mu                sync.Mutex
	batches           []callBatch
	decided, admitted int
	broken            int  // calls that failed with their connection, and were repeated
	failed            bool // another error was reported; no more calls are made
}

// callBatch is the calls that one instance made together.
type callBatch struct {
	began, ended time.Time
	calls        int
}

// send makes calls through one instance.
func (k *libraryKey) send(instance, calls int) {
	began := time.Now()
	results, err := k.instances[instance%len(k.instances)](k, calls)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.batches = append(k.batches, callBatch{began, time.Now(), calls})
	for _, result := range results {
		switch {
		case result == true:
			k.admitted++
			k.decided++
		case result == false:
			k.decided++
		case brokenConnection.MatchString(fmt.Sprint(result)) && k.broken < k.limit:
			k.broken++
		default:
			err = fmt.Errorf("%v", result)
		}
	}
	if err != nil && !k.failed {
		k.failed = true
		k.t.Errorf("%s, after %d calls: %v", k.name, k.decided, err)
	}
}

// call gets n more decisions, through all instances at once if the library is exact that way on Redis.
func (k *libraryKey) call(n int) {
	const batch = 50
	for goal := k.decided + n; k.decided < goal && !k.failed; {
		left := goal - k.decided
		next := len(k.batches)
		width := min(left, len(k.instances))
		if k.library.racy || (k.library.firstAlone && k.decided == 0) {
			k.send(next, 1)
		} else {
			harness.InParallel(width, width, func(i int) { k.send(next+i, min((left+i)/width, batch)) })
		}
	}
}

// callsBetween counts the calls that were in progress at some time in a period.
func (k *libraryKey) callsBetween(from, to time.Time) (calls int) {
	for _, b := range k.batches {
		if b.ended.After(from) && b.began.Before(to) {
			calls += b.calls
		}
	}
	return calls
}

// libraryKeys holds keys by the program that runs their library.
type libraryKeys map[string][]*libraryKey

// newLibraryKeys returns a key with each of the names for every library.
func newLibraryKeys(t *testing.T, apps map[string][]appInstance, rate libraryRate, names ...string) libraryKeys {
	keys := libraryKeys{}
	for program, instances := range apps {
		for _, name := range names {
			for _, library := range redisLibraries[program] {
				k := &libraryKey{libraryRate: rate, t: t, name: library.name + ":" + name, library: library, instances: instances}
				if library.oneProcess {
					k.instances = instances[:1]
				}
				if library.aligned && rate != twoASecond {
					k.seconds += int(time.Now().Unix()) // so that midnight does not end the window
				}
				keys[program] = append(keys[program], k)
			}
		}
	}
	return keys
}

// each visits the programs in parallel, and the keys of a program in turn.
func (keys libraryKeys) each(visit func(*libraryKey)) {
	var programs sync.WaitGroup
	for _, own := range keys {
		programs.Go(func() {
			for _, k := range own {
				visit(k)
			}
		})
	}
	programs.Wait()
}

// callDuring runs event amid calls, of which each key gets at most n, spread over about that length of
// time. It leaves out the libraries whose state a broken connection can corrupt.
func (keys libraryKeys) callDuring(n int, length time.Duration, event func()) {
	const width = 3
	interval := length * width / time.Duration(n)
	var over atomic.Bool
	var programs sync.WaitGroup
	defer programs.Wait()
	defer over.Store(true)
	for _, own := range keys {
		programs.Go(func() {
			for round := 0; round < n/width && !over.Load(); round++ {
				for _, k := range own {
					if !k.library.racy && !k.library.locks {
						k.call(width)
					}
				}
				time.Sleep(interval)
			}
		})
	}
	event()
}
