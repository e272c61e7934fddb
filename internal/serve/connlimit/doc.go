// Package connlimit caps the connections of servers without locking new
// clients out. An HTTP server uses a [Limiter] directly, and other servers through a [Listener].
//
// A listener that only stops accepting at its cap lets idle connections block
// health probes. Here a new connection replaces an idle one, and busy HTTP clients
// are asked to reconnect so that all get a turn.
package connlimit
