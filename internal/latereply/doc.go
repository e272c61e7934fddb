// Package latereply carries the reply to a forwarded call whose caller has stopped waiting,
// from the transport to the router.
package latereply
