package accesslog

import "io"

// aheadBlocks is the number of blocks that a decompressor can be ahead of the parser.
const aheadBlocks = 4

// readAhead reads from a decompressor in a goroutine. Decompressing a line takes about as long
// as parsing it, so the two share the work well between two cores.
type readAhead struct {
	full    chan chunk
	free    chan []byte
	stop    chan struct{}
	current chunk
	offset  int // in current.data
}

// chunk is some data, and the error that follows it.
type chunk struct {
	data []byte
	err  error
}

func newReadAhead(r io.Reader) *readAhead {
	a := &readAhead{full: make(chan chunk, aheadBlocks), free: make(chan []byte, aheadBlocks), stop: make(chan struct{})}
	for range aheadBlocks {
		a.free <- make([]byte, blockSize)
	}
	go a.run(r)
	return a
}

func (a *readAhead) run(r io.Reader) {
	defer close(a.full)
	for {
		select {
		case <-a.stop:
			return
		case buf := <-a.free:
			n, err := r.Read(buf[:blockSize])
			a.full <- chunk{buf[:n], err} // has room for every block
			if err != nil {
				return
			}
		}
	}
}

func (a *readAhead) Read(p []byte) (int, error) {
	for a.offset == len(a.current.data) {
		if a.current.err != nil {
			return 0, a.current.err
		}
		if a.current.data != nil {
			a.free <- a.current.data
		}
		a.current = <-a.full
		a.offset = 0
	}
	n := copy(p, a.current.data[a.offset:])
	a.offset += n
	return n, nil
}

// close waits for the goroutine to end.
func (a *readAhead) close() {
	close(a.stop)
	for range a.full {
		continue
	}
}
