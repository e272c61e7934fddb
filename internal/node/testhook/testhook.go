package testhook

import (
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/transport"
)

// Parts are the components of a running node. Those that it lacks are nil.
type Parts struct {
	Identity  cluster.Identity
	Members   *cluster.Membership
	Custody   *cluster.Custody
	Router    *cluster.Router
	Overrides *cluster.Overrides
	Peers     *transport.Server
	Counters  *journal.Counters
}

// Of returns the parts of a *murmurate.Node. The root package sets it.
var Of func(node any) Parts
