package peercall

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/transport"
)

// prefix begins with an empty header of the ownership protocol, which no message of that protocol has.
const prefix = "\x00call1"

// The statuses of an answer. They travel between nodes.
const (
	statusRunning byte = iota
	statusOK
	statusFailed
	statusNoService
)

const (
	// maxJobs bounds the jobs of one service that are running or have not been collected.
	maxJobs = 64
	// keepAnswer is how long a finished job waits for its caller.
	keepAnswer = 5 * time.Second
)

var errMalformed = errors.New("malformed message")

type jobID [16]byte

type job struct {
	service  string
	answer   []byte // nil while it runs
	finished time.Time
}

type interceptor struct {
	exchange *Exchange
	next     transport.ParcelHandler
}

// Intercept returns a handler that answers the messages of x, and passes all others to next.
func (x *Exchange) Intercept(next transport.ParcelHandler) transport.ParcelHandler {
	return interceptor{x, next}
}

func (i interceptor) Receive(from string, message []byte) []byte {
	rest, ours := bytes.CutPrefix(message, []byte(prefix))
	if !ours {
		return i.next.Receive(from, message)
	}
	if len(rest) < len(jobID{}) {
		return result(nil, errMalformed)
	}
	id := jobID(rest)
	rest = rest[len(jobID{}):]
	if len(rest) == 0 {
		return i.exchange.poll(id)
	}
	end := 1 + int(rest[0])
	if len(rest) < end || len(rest)-end > MaxBytes {
		return result(nil, errMalformed)
	}
	return i.exchange.serve(from, id, string(rest[1:end]), rest[end:])
}

func (x *Exchange) service(name string) (service, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	s, ok := x.services[name]
	return s, ok
}

func (x *Exchange) serve(from string, id jobID, name string, request []byte) []byte {
	s, ok := x.service(name)
	switch {
	case !ok:
		return answer(statusNoService, nil)
	case s.inline:
		return result(s.handle(x.ctx, from, request))
	}
	request = slices.Clone(request)
	return x.startJob(id, name, func() []byte { return result(s.handle(x.ctx, from, request)) })
}

func (x *Exchange) startJob(id jobID, service string, run func() []byte) []byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	open := 0
	for id, j := range x.jobs {
		if j.answer != nil && time.Since(j.finished) > keepAnswer {
			delete(x.jobs, id) // its caller has given up
		} else if j.service == service {
			open++
		}
	}
	switch {
	case x.ctx.Err() != nil:
		return result(nil, errors.New("it is shutting down"))
	case open >= maxJobs:
		return result(nil, errors.New("too many requests are running"))
	}
	j := &job{service: service}
	x.jobs[id] = j
	x.running.Go(func() {
		answer := run()
		x.mu.Lock()
		defer x.mu.Unlock()
		j.answer = answer
		j.finished = time.Now()
	})
	return answer(statusRunning, nil)
}

func (x *Exchange) poll(id jobID) []byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch j := x.jobs[id]; {
	case j == nil:
		return result(nil, errors.New("it has restarted"))
	case j.answer == nil:
		return answer(statusRunning, nil)
	default:
		delete(x.jobs, id)
		return j.answer
	}
}

// result encodes what a handler has returned.
func result(response []byte, err error) []byte {
	if err == nil {
		err = checkSize("response", response)
	}
	if err != nil {
		return answer(statusFailed, []byte(err.Error()))
	}
	return answer(statusOK, response)
}

func answer(status byte, body []byte) []byte {
	return slices.Concat([]byte(prefix), []byte{status}, body)
}

func checkSize(what string, body []byte) error {
	if len(body) > MaxBytes {
		return fmt.Errorf("the %s has %d bytes, more than %d", what, len(body), MaxBytes)
	}
	return nil
}
