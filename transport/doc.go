// Package transport carries calls between nodes, as multiplexed and pipelined frames on one TCP
// connection per peer.
//
// Applications do not need this package, and its names can change in any release.
//
// [Client.Do] encodes a call in the caller's goroutine and queues it. The session's writer sends
// it at once if it is idle; calls that arrive during a write share the next frame. The [Server]
// reads the frame, passes each call whose deadline has not passed to the [Handler], and writes
// the replies together. The session's reader delivers each reply to its caller, unless that has
// given up.
//
// The connection also carries heartbeats, which keep [Client.Reachable] current, and new records
// of each end's [Feed]. Both ends send the digest of their [Placement] with calls and replies,
// and send its state when the digests differ. A message is up to 32 MiB of opaque bytes,
// such as the counters of a partition; [Client.Post] sends one to the peer's [ParcelHandler],
// interleaved with calls. [SecretTLS] and [Certificates] configure mutual TLS, which admits only
// members.
//
// A call is sent at most once. The errors of Do and Post say whether the peer may have acted;
// see [Client.Do] and [NotReceived]. A reply arrives after the placement that explains it.
// Memory is bounded, and so is the time for which a non-member can hold a connection.
//
// A call without a reply may have been charged. A server does not detect every expired call,
// because it cannot see how long the bytes spent in the network. Times are sent as durations, so
// clocks are never compared.
package transport
