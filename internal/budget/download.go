package budget

import (
	"io"
	"net/http"
	"sync"
)

// Download is the ResponseWriter of a response that may be much larger than its request, such as a list.
// It counts the memory behind that response, and can be evicted while a write waits for the client.
// Its writes then fail. One goroutine uses it.
type Download struct {
	http.ResponseWriter
	budget *Budget
	x      *exchange
}

// Download returns the writer for the response to r. The handler must call Release before it returns.
func (b *Budget) Download(w http.ResponseWriter, r *http.Request) *Download {
	x := b.newExchange(w, r)
	x.writing = true // it awaits its client for nothing else
	return &Download{ResponseWriter: w, budget: b, x: x}
}

// Release frees all that d has counted.
func (d *Download) Release() { d.x.end() }

func (d *Download) Write(p []byte) (n int, err error) {
	err = d.awaitClient(func() error {
		n, err = d.ResponseWriter.Write(p)
		return err
	})
	return n, err
}

// FlushError is for http.ResponseController.
func (d *Download) FlushError() error {
	return d.awaitClient(http.NewResponseController(d.ResponseWriter).Flush)
}

// Unwrap is for http.ResponseController.
func (d *Download) Unwrap() http.ResponseWriter { return d.ResponseWriter }

func (d *Download) awaitClient(write func() error) error {
	if !d.x.hold.Await() {
		return ErrFull
	}
	err := write()
	if !d.x.hold.Run() {
		return ErrFull
	}
	return err
}

// Reserve waits for room for a handler that keeps a small part of the node's counters between its writes.
// That part grows with the memory limit, as the transfers do. The error is [ErrFull].
func (d *Download) Reserve() error {
	const least = 1 << 20
	if !d.x.hold.Take(d.x.ctx, int(max(d.budget.transfers.limit/16, least))) {
		return ErrFull
	}
	return nil
}

// Send collects what build writes, and then copies it to out, which must lead to d. So a client that does not read
// keeps only that text, and not the data from which it was made. A long list calls Send for each page.
//
// Nothing counts the memory that build takes, so only a few builds of one kind run at a time. The kinds do not
// wait for each other, because a build may be waiting for a member that is down. A small build has the kind "", and never waits.
func (d *Download) Send(kind string, out io.Writer, build func(body io.Writer)) error {
	var text pieces
	err := d.inTurn(kind, func() {
		build(&text)
		d.count(text.size()) // within the turn, or the texts that wait for room would pile up
	})
	isCounted := text.size() > Small
	for i := 0; i < len(text) && err == nil; i++ {
		_, err = out.Write(text[i])
		if isCounted {
			d.x.hold.Grow(-len(text[i]))
		}
		text[i] = nil
	}
	return err
}

// inTurn calls f once there is room for another build of that kind, unless the request ends first.
func (d *Download) inTurn(kind string, f func()) error {
	if kind != "" {
		running := d.budget.builds.of(kind)
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
		case <-d.x.ctx.Done():
			return d.x.ctx.Err()
		}
	}
	f()
	return nil
}

// count waits for room for a text of n bytes, and so gives other clients their grace. The text exists already, so
// it is counted even if there is no room.
func (d *Download) count(n int) {
	if n <= Small {
		return
	}
	first := min(n, int(d.budget.transfers.limit/2)) // Take refuses what would fill the pool
	if d.x.hold.Take(d.x.ctx, first) {
		n -= first
	}
	d.x.hold.Grow(n)
}

// buildTurns has a semaphore for each kind of build.
type buildTurns struct {
	each   int // how many builds of one kind may run
	mu     sync.Mutex
	byKind map[string]chan struct{}
}

func (t *buildTurns) of(kind string) chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byKind[kind] == nil {
		t.byKind[kind] = make(chan struct{}, t.each)
	}
	return t.byKind[kind]
}

// pieces is a text in pieces of ProgressBytes. Unlike one buffer, it is not copied as it grows, and
// shrinks as it is sent.
type pieces [][]byte

func (t *pieces) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(*t) == 0 {
			*t = append(*t, nil) // most texts are short
		} else if len((*t)[len(*t)-1]) == ProgressBytes {
			*t = append(*t, make([]byte, 0, ProgressBytes))
		}
		last := &(*t)[len(*t)-1]
		n := min(len(rest), ProgressBytes-len(*last))
		*last = append(*last, rest[:n]...)
		rest = rest[n:]
	}
	return len(p), nil
}

func (t *pieces) size() (n int) {
	for _, piece := range *t {
		n += len(piece)
	}
	return n
}
