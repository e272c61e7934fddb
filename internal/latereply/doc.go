// Package latereply carries the reply to a forwarded call whose caller has stopped waiting,
// from the transport to the router. The router then undoes the charge, in cluster/route/doubt.go.
package latereply
