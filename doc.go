// Package murmurate is a rate limiter that runs as a peer-to-peer cluster, inside or beside the
// applications that it protects.
//
// [Limit] limits an HTTP route, by default for each client address:
//
//	http.Handle("POST /login", murmurate.Limit("5/min")(login))
//
// A [Limiter] limits anything else that has a key:
//
//	sms := murmurate.NewLimiter("sms", "3/h")
//	d, err := sms.Allow(ctx, phone) // d.Allowed says whether to send it
//
// Both count in this process. To share a limit among your instances, [Start] a node in each,
// and call [Node.Limit] or [Node.Limiter] instead.
//
// # Ways to use a cluster
//
//   - [Start] runs a node in your process, configured in code. It links the fewest modules.
//   - server.Start runs a node in your process from a configuration file, with reloads, the HTTP
//     API, metrics and the dashboard. It is what "murmurate serve" runs.
//   - Package client checks limits on nodes that run elsewhere, without joining their cluster.
//
// Packages cluster, transport, journal and ring are low-level parts. Applications need only the
// errors and constants of cluster.
//
// # Policies, and the other operations
//
//   - [Start], [Options] and [Node.Close] run a node.
//   - [Node.Serve] runs your HTTP server, and stops it and the node on a signal.
//   - [policy.NewSet] and [policy.Policy] name your limits, and [limiter.PerMinute] makes one.
//   - [Node.Allow] checks a key, and returns a [policy.Decision]. [Node.Check] takes any request.
//   - [Node.Wait] blocks until a request is admitted.
//   - [Node.Acquire] takes a slot of a concurrency limit.
//   - [Node.Settle] replaces an estimated cost with the actual one.
//   - httpapi.Middleware limits an http.Handler by policies.
//
// # How a check is decided
//
// The policies turn a request into limits to charge. The one node that owns the key decides
// them, so a limit is exact across the cluster, also while nodes join and leave. If the owner
// does not answer in time, the policy's failure mode decides, and the decision's Source says so.
// After a crash another node continues from a replica; docs/reference/failures.md has the bounds.
//
// A denial is a decision, not an error. A [policy.ErrInput] means that the request was invalid
// and nothing was decided. With any other error, such as [cluster.ErrUnreachable] or
// [limiter.ErrFull], the decision is the failure mode's and can be used.
//
// One process can run several nodes. Only [Node.Serve] handles signals.
package murmurate
