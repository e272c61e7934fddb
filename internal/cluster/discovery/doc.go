// Package discovery turns seeds, the entries of cluster.join, into addresses. A seed is an
// IP address or a host name, each with an optional port, or the name of DNS SRV records.
package discovery
