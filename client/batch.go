package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/wire"
)

// batch is one request with encoded calls, and its answer.
type batch struct {
	calls   [][]byte
	request *remote.Request
	answer  wire.Answer
	began   time.Time
	// deadline is the earliest of the callers, or zero.
	deadline time.Time
}

// connectBatcher makes b send its messages to the nodes. withIDs says that every call has an ID, so that a
// batch may go to another node after it may have been executed.
func (c *Client) connectBatcher(b *remote.Batcher, withIDs bool) {
	b.Max = wire.MaxCalls
	b.Send = func(calls [][]byte, deadline time.Time) ([][]byte, error) {
		return c.sendBatch(c.newBatch(calls, deadline, withIDs))
	}
	b.Begin = func(calls [][]byte, deadline, leave time.Time) ([][]byte, func() ([][]byte, error)) {
		return c.beginBatch(c.newBatch(calls, deadline, withIDs), leave)
	}
}

func (c *Client) newBatch(calls [][]byte, deadline time.Time, withIDs bool) *batch {
	b := &batch{calls: calls, began: time.Now(), deadline: deadline}
	b.request = c.batchRequest(calls, &b.answer)
	// In a flood, a second node would get more work, and could refuse a check that the first has charged.
	b.request.Idempotent = withIDs && !c.flood.ongoing()
	b.request.Header.Set(wire.TimeoutHeader, c.statedTimeout(deadline, b.request.Idempotent))
	return b
}

// sendBatch returns a reply for each call.
func (c *Client) sendBatch(b *batch) ([][]byte, error) {
	response, err := c.pool.Do(context.Background(), b.request)
	return c.finishBatch(b, response, err)
}

// beginBatch implements [remote.Batcher.Begin].
func (c *Client) beginBatch(b *batch, leave time.Time) (replies [][]byte, rest func() ([][]byte, error)) {
	response, restOfRequest := c.pool.Begin(b.request, leave)
	if restOfRequest != nil {
		return nil, func() ([][]byte, error) {
			response, err := restOfRequest()
			return c.finishBatch(b, response, err)
		}
	}
	if len(refusedCalls(b.calls, b.answer.Replies)) > 0 {
		return nil, func() ([][]byte, error) { return c.finishBatch(b, response, nil) }
	}
	return b.answer.Replies, nil
}

// finishBatch returns the replies of b, given the result of its request. It may ask other nodes.
func (c *Client) finishBatch(b *batch, response *remote.Response, err error) ([][]byte, error) {
	if err != nil && c.pool.AllRefuse() {
		c.flood.end()
	}
	if err == nil && response.Resent {
		markResent(b.answer.Replies)
	}
	if err == nil {
		c.askOtherNodes(b.calls, b.answer.Replies, response, b.began, b.deadline)
	}
	if failure, ok := errors.AsType[*remote.Error](err); ok && len(b.calls) == 1 && !failure.Uncertain &&
		failure.Response != nil && failure.Response.Status == http.StatusRequestEntityTooLarge {
		return nil, wire.ErrTooLarge // a large request must not reach the failure mode, which may admit it
	}
	return b.answer.Replies, refusedOrUnavailable(err)
}

// batchRequest returns a request that has a node execute the calls, and decodes its answer.
func (c *Client) batchRequest(calls [][]byte, answer *wire.Answer) *remote.Request {
	r := &remote.Request{Method: http.MethodPost, Target: "/v1/check/batch", Header: c.header(wire.MediaType), Body: wire.EncodeBatch(calls)}
	c.expectAnswer(r, len(calls), answer)
	return r
}

// nameKnownOutlines tells the node which outlines its answer to r can leave out.
func (c *Client) nameKnownOutlines(r *remote.Request) {
	if versions := c.outlines.versions.Load(); versions != nil {
		r.Header.Set(wire.KnownHeader, *versions)
	}
}

// expectAnswer makes r accept only an answer with the given number of replies, and decode it.
func (c *Client) expectAnswer(r *remote.Request, replies int, answer *wire.Answer) {
	c.nameKnownOutlines(r)
	r.Accept = func(response *remote.Response) (bool, error) {
		if response.Status != http.StatusOK || response.Header.Get("Content-Type") != wire.MediaType {
			return notExecuted(response), unexpected(response)
		}
		*answer = wire.Answer{}
		if err := answer.Decode(response.Body); err != nil || len(answer.Replies) != replies {
			return false, wire.ErrMalformed
		}
		c.outlines.update(answer)
		c.flood.noteAnswer()
		return false, nil
	}
}

// unexpected describes a response that is not an answer.
func unexpected(r *remote.Response) error {
	err := statusError(r)
	if r.Status == http.StatusOK {
		err.Detail = "the server is not a Murmurate node"
	}
	return err
}
