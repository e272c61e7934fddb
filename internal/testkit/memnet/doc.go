// Package memnet simulates a network of hosts inside one process. It carries the gossip
// and the peer connections of whole nodes, on real time or in a testing/synctest bubble.
//
// A [Network] has hosts, identified by IP address. [Host.Listen] and [Host.DialContext]
// imitate TCP. [Host.ListenGossip] imitates TCP and UDP on one port, as a
// memberlist.Transport. Written bytes enter the flow for their direction. Delayed bytes
// are stamped with their arrival time, and only a waiting reader sets a timer. Packets go
// to the socket's queue, or wait in one list that is sorted by arrival time.
//
// The network can delay, reorder, lose and duplicate packets, cut one or both directions
// of a link, and reject traffic like a firewall. A host can be slow, paused, stalled,
// throttled, crashed or powered off. All random choices follow from one seed. Each stream, and
// the packets from each host to each port, have their own sequence, which other traffic does not affect.
//
// Streams behave like TCP: bytes arrive once and in order, and loss only delays them.
// A cut link holds bytes back until it heals, and makes a dial wait. A dial is refused if
// nothing listens at the address.
//
// The package does not model bandwidth, congestion, TCP's backoff after a link has healed,
// or acknowledgments: a stream whose return path is cut keeps delivering bytes.
package memnet
