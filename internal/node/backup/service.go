package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// writeTimeout bounds an owner's wait for its disk and its standbys.
	writeTimeout = 5 * time.Second
	// overridesPageBytes is about how much of the overrides one message carries.
	overridesPageBytes = 256 << 10
)

// Node is the parts of a node that a Service uses. All but DataDir are required.
type Node struct {
	Name, Release string
	// DataDir is where a large file is kept during a restore. Empty: os.TempDir.
	DataDir   string
	Identity  cluster.Identity
	Clock     *cluster.Clock
	View      func() *cluster.View
	Policies  func() *policy.Set
	Calls     *peercall.Exchange
	Owner     *replication.Owner
	Overrides *overrides.Overrides
	Index     *overrideindex.Index
	// ErrClosed is what Backup and Restore return after Close.
	ErrClosed error
}

// Service makes and restores backups, and answers the peers that do. The zero value refuses
// peers until Start. It is safe for concurrent use.
type Service struct {
	node Node
	// restoring admits one verified file at a time, because merging one takes tens of megabytes.
	restoring chan struct{}

	mu      sync.Mutex
	open    bool
	running sync.WaitGroup
}

// Start begins to serve. It must be called before Backup and Restore.
func (s *Service) Start(n Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.node = n
	s.open = true
	s.restoring = make(chan struct{}, 1)
}

// Close refuses further work, and waits for the requests that this node is serving.
func (s *Service) Close(ctx context.Context) error {
	s.mu.Lock()
	s.open = false
	s.mu.Unlock()
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.running.Wait()
	}()
	select {
	case <-done:
	case <-ctx.Done(): // the requests fail when the node's other parts close
	}
	return nil
}

// enter registers work that Close waits for, unless the Service is not open. The caller
// then calls s.running.Done.
func (s *Service) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open {
		s.running.Add(1)
	}
	return s.open
}

// The operations of a request. Their names travel between nodes.
const (
	opPartitions     = "partitions"
	opReadCounts     = "read-counts"
	opReadOverrides  = "read-overrides"
	opStoreOverrides = "store-overrides"
	opRestoreEntries = "restore-entries"
)

// request asks one owner for something. Repeating it does no harm.
type request struct {
	Op         string `json:"op"`
	Partitions []int  `json:"partitions,omitempty"`
	// Data is encoded entries or overrides.
	Data []byte `json:"data,omitempty"`
	// Store has counts written to disk.
	Store bool `json:"store,omitempty"`
	// After is the number of the last change of the overrides that the sender has.
	After uint64 `json:"after,omitempty"`
}

// response answers a request. Raised is valid even beside an Error.
type response struct {
	Error string `json:"error,omitempty"`
	// Full says that the Error is a full table, so that repeating the request is useless.
	Full bool `json:"full,omitempty"`
	// Trouble says why Partitions may lack some of the node's own.
	Trouble string `json:"trouble,omitempty"`
	// Partitions are those that the node owns, or that opReadCounts had no room for.
	Partitions []int  `json:"partitions,omitempty"`
	Data       []byte `json:"data,omitempty"`
	Raised     []bool `json:"raised,omitempty"`
	// Data has the changes of the overrides up to UpTo. Head is the newest.
	UpTo uint64 `json:"up_to,omitempty"`
	Head uint64 `json:"head,omitempty"`
}

var errMalformed = errors.New("malformed backup message")

// serve carries out a request on this node. The caller has entered.
func (s *Service) serve(q *request) *response {
	var err error
	n := &s.node
	r := new(response)
	switch q.Op {
	case opPartitions:
		var trouble error
		r.Partitions, trouble = n.Owner.QuotaPartitions()
		if trouble != nil {
			r.Trouble = trouble.Error()
		}
	case opReadCounts:
		err = s.serveRead(q, r)
	case opRestoreEntries:
		err = s.serveRestore(q, r)
	case opReadOverrides:
		r.Head = n.Overrides.Head()
		r.Data, r.UpTo = n.Overrides.Since(nil, q.After, overridesPageBytes)
	case opStoreOverrides:
		if err = s.mergeOverrides(q.Data); err == nil {
			err = n.Overrides.Flush()
		}
	default:
		err = fmt.Errorf("unknown backup operation %q: upgrade this node", q.Op)
	}
	if err != nil {
		r.Error = err.Error()
		r.Full = errors.Is(err, limiter.ErrFull)
	}
	return r
}

func (s *Service) mergeOverrides(records []byte) error {
	if len(records) == 0 {
		return nil
	}
	return s.node.Overrides.Merge(records)
}
