// Package client asks remote Murmurate nodes for rate limit decisions.
//
// A [Client] has the methods of murmurate.Node that applications use. It takes the place of a
// node in httpapi.Middleware and httpapi.Transport.
//
//	c, err := client.New(client.Options{Addresses: []string{"http://murmurate:7380"}})
//	if err != nil {
//		return err
//	}
//	defer c.Close(ctx)
//	d, err := c.Allow(ctx, "api", "user:42")
//
// A check is sent at once, or joins the next batch if two are in flight. The batch goes to the
// least busy healthy address. A check is never charged twice: it moves on to another address only
// if the first has provably not executed it, or if it has an ID (see Options.RetryChecks). If no
// node answers within the timeout, the [FailureMode] decides, and the decision comes with an
// error.
//
// The client counts nothing itself: while no node answers, no limit is enforced. It needs nodes
// of its own release or a later one.
package client
