// Package connlimit caps the connections of HTTP servers without locking new
// clients out.
//
// A listener that only stops accepting at its cap lets idle connections block
// health probes. Here a new connection replaces an idle one, and busy clients
// are asked to reconnect so that all get a turn.
package connlimit
