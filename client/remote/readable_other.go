//go:build !unix

package remote

import "net"

// hasDirectConns is false, because only a waiting reader, such as that of net/http, notices
// here that a server has closed an idle connection.
const hasDirectConns = false

func isReadable(net.Conn) bool { return true }
