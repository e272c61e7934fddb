// Package health has the types in which a node reports whether it is ready for traffic.
//
// murmurate.Node.Readiness returns them, and the HTTP API serves them at /readyz. They are in a package
// of their own because the HTTP API links no code of the cluster.
package health
