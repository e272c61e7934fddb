// Package connlimit caps the connections of servers without locking new
// clients out. A [Limiter] is for HTTP, and a [Listener] for other protocols.
//
// A listener that only stops accepting at its cap lets idle connections block
// health probes. Here a new connection replaces an idle one, and busy HTTP clients
// are asked to reconnect so that all get a turn.
package connlimit
