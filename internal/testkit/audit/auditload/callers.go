package auditload

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// Node is a node that takes requests.
type Node struct {
	Name string
	// Post sends a JSON body. An error means that no response arrived.
	Post func(path string, body []byte) (status int, response []byte, err error)
	// Get is like Post, without a body. Only [Billing] needs it.
	Get func(path string) (status int, response []byte, err error)
}

// Options configures [Callers].
type Options struct {
	// Seed determines the calls. Callers with different seeds use different keys.
	Seed    uint64
	Budgets []Budget
	// Keys is the number of keys of each budget.
	Keys int
	// Nodes returns the nodes that may be asked now. It is called concurrently.
	Nodes func() []Node
	// Skew is that of [audit.Books].
	Skew time.Duration
	// AlwaysID gives every check an id. Otherwise a third of the keys also get checks without one.
	AlwaysID bool
	// NoResets leaves out resets. Otherwise another third of the keys are reset now and then.
	NoResets bool
	// TrustErrors takes a failed check as not charged, unless its error says that it may have been.
	TrustErrors bool
}

// Callers sends checks, repeats, settlements and resets, each to a random node. They repeat a
// request until it is answered, unless it is a check without an id.
type Callers struct {
	options Options
	books   audit.Books
	jobs    uint64 // started so far

	hasSoftLimits bool
	// uncounted is the number of checks that a soft limit has admitted without counting them.
	uncounted atomic.Int64

	mu sync.Mutex
	// open has the admitted checks that SettleOpen is to finish.
	open     []*job
	outcomes map[audit.Outcome]int
	// problems lists responses that no fault excuses.
	problems []string
}

// New returns callers that have sent nothing yet.
func New(o Options) *Callers {
	return &Callers{options: o, books: audit.Books{Skew: o.Skew}, outcomes: make(map[audit.Outcome]int)}
}

// Start begins perSecond new calls a second until stop is called, which waits for their repeats and
// settlements. Some receipts stay open for [Callers.SettleOpen].
func (c *Callers) Start(perSecond int) (stop func()) {
	return c.start(perSecond, c.newJob)
}

func (c *Callers) start(perSecond int, newJob func() *job) (stop func()) {
	// Without a bound, the repeats would keep nodes on a busy host from recovering.
	const backlogSeconds = 4
	var unfinished atomic.Int64
	stopped := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(time.Second / time.Duration(perSecond))
		defer ticker.Stop()
		for {
			select {
			case <-stopped:
				return
			case <-ticker.C:
			}
			if unfinished.Load() >= int64(backlogSeconds*perSecond) {
				continue
			}
			j := newJob()
			unfinished.Add(1)
			running.Go(func() {
				defer unfinished.Add(-1)
				j.run()
			})
		}
	})
	return sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
	})
}

// SettleOpen repeats and settles the checks whose receipts were left open, and returns their number.
// It must be called within ten minutes of them, while the nodes still know their ids.
func (c *Callers) SettleOpen() int {
	c.mu.Lock()
	open := c.open
	c.open = nil
	c.mu.Unlock()
	inParallel(fewWorkers, open, func(j *job) {
		if j.id != "" {
			j.check()
		}
		j.settle()
	})
	return len(open)
}

func (c *Callers) newJob() *job {
	o := &c.options
	random := c.nextRandom()
	key := random.IntN(o.Keys)
	j := &job{callers: c, random: random, budget: o.Budgets[random.IntN(len(o.Budgets))], key: fmt.Sprintf("c%d-%d", o.Seed, key)}

	// Doubts and resets can hide an error, so each is confined to some of the keys.
	mayLackID := key%3 == 1 && !o.AlwaysID
	mayReset := key%3 == 2 && !o.NoResets
	if !mayLackID || j.oneIn(2) {
		j.id = fmt.Sprint("call-", c.jobs)
	}
	j.resets = mayReset && j.oneIn(10)
	j.wantsReceipt = j.oneIn(2)
	j.chooseCosts()
	return j
}

// nextRandom counts a new job, and returns the source of its choices.
func (c *Callers) nextRandom() *rand.Rand {
	c.jobs++
	return rand.New(rand.NewPCG(c.options.Seed, c.jobs)) //nolint:gosec // a seed must repeat its calls
}

func (c *Callers) complain(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems = append(c.problems, fmt.Sprintf(format, args...))
}

const (
	fewWorkers = 8
	// manyWorkers is enough for many checks to share each write to disk.
	manyWorkers = 128
)

func inParallel[T any](workers int, items []T, do func(T)) {
	var running sync.WaitGroup
	for first := range workers {
		running.Go(func() {
			for i := first; i < len(items); i += workers {
				do(items[i])
			}
		})
	}
	running.Wait()
}
