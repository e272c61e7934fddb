package remote

import (
	"context"
	"time"
)

// Begin is [Pool.Do] for a caller that must be free again at leave. Until then it uses no other goroutine.
//
// It returns the response if that arrives in time and r accepts it. Otherwise the caller must
// see to it that rest is called, which goes on where Begin has stopped.
func (p *Pool) Begin(r *Request, leave time.Time) (response *Response, rest func() (*Response, error)) {
	began := time.Now()
	first := p.reserve(nil)
	if first != nil {
		if result, ok := first.endpoint.sendBy(r, &first.progress, leave); ok {
			p.finish(context.Background(), first.endpoint, &result)
			return result.response, nil
		}
	}
	return nil, func() (*Response, error) { return p.do(context.Background(), r, began, first) }
}

// sendBy writes r to an idle direct connection, and waits until leave for a response that r accepts.
// If ok is false, [endpoint.send] must be called with the same progress.
func (e *endpoint) sendBy(r *Request, progress *writeTracker, leave time.Time) (_ attempt, ok bool) {
	if !e.goesDirect(r) {
		return attempt{}, false
	}
	request, err := e.newRequest(context.Background(), r)
	if err != nil {
		return attempt{}, false
	}
	e.writeToIdle(request, progress)
	c := progress.direct
	if c == nil || progress.writeErr != nil {
		return attempt{}, false
	}

	response, body, size, err := c.peek(leave) //nolint:bodyclose // it has been read to its end
	if err != nil {
		return attempt{}, false
	}
	result := e.judge(r, response, body)
	if result.err != nil {
		return attempt{}, false // what follows a failure can take long
	}
	_, _ = c.in.Discard(size) // it is buffered
	e.direct.put(c, response)
	return result, true
}
