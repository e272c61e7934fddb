package client

import (
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// NewDialing is New with a function that opens the connections.
var NewDialing = newClient

// RefundUnanswered acts as if the client had generated the ID of r, got no answer and denied it.
func (c *Client) RefundUnanswered(r policy.Request) {
	c.refundSoon(&exchange{call: wire.Call{Op: wire.Check, Request: r}, err: ErrUncertain})
}

// AwaitBackground waits for settlements and releases. It must not be used after Policies or
// while a lease is held.
func (c *Client) AwaitBackground() { c.background.Wait() }

// StopWatching keeps Policies from loading in the background, so that only checks update them.
func (c *Client) StopWatching() { c.watching.Do(func() {}) }

// DeniedCalls returns how many calls the cache of denials remembers.
func (c *Client) DeniedCalls() int {
	c.denials.mu.Lock()
	defer c.denials.mu.Unlock()
	return len(c.denials.calls)
}
