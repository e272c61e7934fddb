package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Adjust adds to a key's usage or subtracts from it, and returns the counters afterwards. A negative
// cost, or a fingerprint as the key, needs an admin token. A refusal is a policy.ErrInput or a
// [*StatusError]. The failure mode does not apply.
//
// Without a.ID the client generates one, so that its own retries apply the adjustment once. After
// policy.ErrMaybeApplied, call Adjust again only if you have set a.ID.
func (c *Client) Adjust(ctx context.Context, a policy.Adjustment) (policy.Decision, error) {
	if a.ID == "" {
		a.ID = rand.Text()
	}
	answer, err := c.postTarget(ctx, "/v1/adjust", &a)
	if err != nil {
		return policy.Decision{}, err
	}
	if answer.reply == nil {
		return policy.Decision{}, &unavailableError{wire.ErrMalformed, true}
	}
	return answer.reply.Decision, nil
}

// Erase resets a key, deletes its stored text and its past periods, and reports whether there were
// any. It needs an admin token. Repeating it after an error is safe.
func (c *Client) Erase(ctx context.Context, t policy.Target) (found bool, err error) {
	c.reportDenials(ctx.Done()) // a later report would put the key into the history again
	answer, err := c.postTarget(ctx, "/v1/erase", &policy.Adjustment{Target: t})
	if err != nil {
		return false, err
	}
	var result struct{ Found *bool }
	if json.Unmarshal(answer.Body, &result) != nil || result.Found == nil {
		return false, fmt.Errorf("client: the response of %s is not from a Murmurate node", answer.Server)
	}
	return *result.Found, nil
}

// targetAnswer is a node's response to an adjustment or an erasure.
type targetAnswer struct {
	*remote.Response
	reply *wire.Reply // nil if the body is JSON
}

// postTarget sends a to path, and again while the node asks for more of the target's attributes.
func (c *Client) postTarget(ctx context.Context, path string, a *policy.Adjustment) (targetAnswer, error) {
	switch {
	case c.life.Err() != nil:
		return targetAnswer{}, ErrClosed
	case a.Target.Network.IsValid():
		return targetAnswer{}, &policy.InputError{Field: "cidr", Detail: "is only for overrides: give a key or attributes"}
	}
	call := wire.AdjustmentCall(a)
	resent := false
	var missing []wire.Lookup
	for range maxRounds {
		c.recordTarget(&call, missing)
		answer, err := c.sendTarget(ctx, path, &call)
		if answer.Response != nil && answer.Resent {
			resent = true
		}
		if err != nil && resent && !errors.Is(err, policy.ErrInput) {
			err = limiter.MaybeApplied(err) // the node knows only its own attempt
		}
		if err != nil || answer.reply == nil || len(answer.reply.Missing) == 0 {
			return answer, err
		}
		missing = answer.reply.Missing
	}
	return targetAnswer{}, &unavailableError{errRounds, resent}
}

// recordTarget adds to the call's snapshot what the current outline reads or, if that is nothing
// new, what the node found missing. See addMissing.
func (c *Client) recordTarget(call *wire.Call, missing []wire.Lookup) {
	if call.Snapshot == nil {
		return
	}
	before := call.Snapshot.Len()
	if o := c.outlines.current.Load(); o != nil {
		wire.ReadAttributes(o.Set, new(call.Adjustment()))
	}
	if call.Snapshot.Len() == before {
		call.Snapshot.Add(missing)
	}
}

// sendTarget posts call to one node. Only a call with an ID goes on to another after it may have
// been executed. The error is the exchange's or the node's.
func (c *Client) sendTarget(ctx context.Context, path string, call *wire.Call) (targetAnswer, error) {
	r := &remote.Request{
		Method:     http.MethodPost,
		Target:     path,
		Header:     c.header(wire.MediaType),
		Body:       wire.EncodeBatch([][]byte{call.Encode()}),
		Idempotent: call.Request.ID != "",
		Accept:     acceptFromNode,
	}
	c.nameKnownOutlines(r)
	response, err := c.pool.Do(ctx, r)
	c.denials.end()
	answer := targetAnswer{Response: response}
	switch {
	case err != nil:
		return answer, unavailable(err)
	case response.Status != http.StatusOK:
		return answer, statusError(response).orInput()
	case response.Header.Get("Content-Type") != wire.MediaType:
		return answer, nil
	}
	var batch wire.Answer
	answer.reply = new(wire.Reply)
	if batch.Decode(response.Body) != nil || len(batch.Replies) != 1 || answer.reply.Decode(batch.Replies[0]) != nil {
		return answer, &unavailableError{wire.ErrMalformed, true}
	}
	c.outlines.update(&batch)
	return answer, answer.reply.Err
}

// acceptFromNode takes a node's refusal as its answer, so that a missing admin token does not make
// checks avoid that node.
func acceptFromNode(r *remote.Response) (unread bool, err error) {
	if r.Status == http.StatusOK || (isProblem(r.Header) && r.Status < http.StatusInternalServerError) {
		return false, nil
	}
	// Unlike for a batch, a node's 503 can mean that a change is not confirmed.
	unread = r.Status != http.StatusServiceUnavailable && notExecuted(r)
	return unread, statusError(r)
}
