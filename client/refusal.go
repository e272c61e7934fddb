package client

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// maxOtherNodes is how many more nodes get a call that one has refused. It bounds the extra load while all refuse it.
const maxOtherNodes = 2

// askOtherNodes sends the calls that a node has refused to other nodes, and replaces their replies. A node
// that is cut off from a key's owner refuses its quota, although the other nodes can decide it.
//
// A refusal stands if no other node answers. The failure mode could otherwise admit the call.
func (c *Client) askOtherNodes(calls, replies [][]byte, first *remote.Response, began, deadline time.Time) {
	var asked []*remote.Response
	for latest := first; len(asked) < maxOtherNodes; {
		refused := refusedCalls(calls, replies)
		// A node that took long was waiting for the owner, as the next one would.
		if len(refused) == 0 || time.Since(began) > c.options.Timeout/2 {
			return
		}
		end := began.Add(c.options.Timeout)
		if !deadline.IsZero() && deadline.Before(end) {
			end = deadline
		}

		asked = append(asked, latest)
		latest = c.askOtherNode(calls, replies, refused, asked, end)
		if latest == nil {
			return
		}
	}
}

// refusedCalls returns the indexes of the calls that another node may get.
func refusedCalls(calls, replies [][]byte) (refused []int) {
	for i := range calls {
		if wire.MayAskElsewhere(calls[i], replies[i]) {
			refused = append(refused, i)
		}
	}
	return refused
}

// askOtherNode sends the refused calls to a node that has sent none of the responses in asked, and updates
// their replies. It returns that node's response, or nil if none has answered by end.
func (c *Client) askOtherNode(calls, replies [][]byte, refused []int, asked []*remote.Response, end time.Time) *remote.Response {
	again := make([][]byte, len(refused))
	for k, i := range refused {
		again[k] = calls[i]
	}
	var answer wire.Answer
	r := c.batchRequest(again, &answer)
	r.Header.Set(wire.TimeoutHeader, c.statedTimeout(end, false))
	ctx, cancel := context.WithDeadline(context.Background(), end)
	defer cancel()
	response, uncertain := c.pool.DoElsewhere(ctx, r, asked)

	for k, i := range refused {
		var earlier wire.Reply
		_ = earlier.Decode(replies[i]) // refusedCalls has decoded it
		if response != nil && isDecided(answer.Replies[k]) {
			replies[i] = answer.Replies[k]
		}
		if uncertain || earlier.MaybeCharged {
			markResent(replies[i : i+1])
		}
	}
	return response
}

// isDecided reports whether a node has accepted a call. One with other policies may find it invalid or incomplete.
func isDecided(encoded []byte) bool {
	var r wire.Reply
	return r.Decode(encoded) == nil && len(r.Missing) == 0 && !errors.Is(r.Err, policy.ErrInput)
}
