// Package node assembles one member of a cluster from its parts. The root package is its
// documented public face.
//
// [Start] opens the data directory and the counter tables (node.go, tables.go), joins the cluster
// (join.go), and starts the engine that decides checks. Each part registers a step with onClose,
// and [Node.Close] runs those in reverse order (close.go).
//
// The cluster's packages and package transport do not import each other. peer.go adapts a
// transport session to the router, and peerhandler.go passes forwarded calls to the owner.
package node
