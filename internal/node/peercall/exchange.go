package peercall

import (
	"context"
	"errors"
	"sync"

	"github.com/murmurate/murmurate/cluster"
)

// MaxBytes bounds a request and a response.
const MaxBytes = 16 << 20

var (
	// ErrNoService means that the member has no handler for the service, or has not registered it yet.
	ErrNoService = errors.New("it does not offer this service")
	// ErrUnreachable means that the member is unknown, or did not answer in time.
	ErrUnreachable = errors.New("it is unreachable")
)

// Handler answers a request of the member named from. The caller receives only the text of
// an error.
type Handler func(ctx context.Context, from string, request []byte) ([]byte, error)

// Cluster is how an Exchange finds the other members.
type Cluster struct {
	Self    string
	Members func() []cluster.MemberStatus
	// Client finds a member in the client role by its name.
	Client func(name string) (cluster.Member, bool)
	// Sessions returns the node's sessions to the other owners, by name.
	Sessions func() map[string]cluster.Peer
	// Connect opens a session to a member in the client role.
	Connect cluster.Connect
}

// Exchange serves and makes the calls of one node. It is safe for concurrent use.
type Exchange struct {
	cluster Cluster
	ctx     context.Context // of the jobs; ends at Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	services map[string]service
	jobs     map[jobID]*job
	clients  map[string]*clientSession
}

type service struct {
	handle Handler
	inline bool
}

// New returns an Exchange without services.
func New() *Exchange {
	x := &Exchange{services: make(map[string]service), jobs: make(map[jobID]*job), clients: make(map[string]*clientSession)}
	x.ctx, x.cancel = context.WithCancel(context.Background())
	return x
}

// Start must be called once, before the first call is made.
func (x *Exchange) Start(c Cluster) { x.cluster = c }

// Handle registers a service, whose name has at most 255 bytes. h runs in its own goroutine.
func (x *Exchange) Handle(name string, h Handler) { x.register(name, service{handle: h}) }

// HandleInline is Handle for a handler that returns within about a millisecond and does not
// retain the request. It saves a round trip, but forwarded checks wait behind it.
func (x *Exchange) HandleInline(name string, h Handler) {
	x.register(name, service{handle: h, inline: true})
}

func (x *Exchange) register(name string, s service) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.services[name] = s
}

// Go runs a service's background work in a goroutine. Close ends ctx and waits for it.
func (x *Exchange) Go(work func(ctx context.Context)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ctx.Err() == nil {
		x.running.Go(func() { work(x.ctx) })
	}
}

// Close refuses further jobs, closes the sessions that x opened, and waits for the running
// handlers until ctx ends.
func (x *Exchange) Close(ctx context.Context) error {
	x.mu.Lock()
	x.cancel()
	for name := range x.clients {
		x.hangUpLocked(name)
	}
	x.mu.Unlock()
	done := make(chan struct{})
	go func() {
		defer close(done)
		x.running.Wait()
	}()
	select {
	case <-done:
	case <-ctx.Done(): // the handlers fail when the node's other parts close
	}
	return nil
}
