package redis

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// Every node serves every key. So a client in cluster mode is told of one shard, whose only node is
// the one that it has asked. HELLO and INFO still say "standalone", and CLUSTER NODES is refused, so
// that clients which detect the mode by those keep using their load balancer and their databases.

const (
	lastSlot = 16383

	clusterInfo = "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\ncluster_slots_pfail:0\r\n" +
		"cluster_slots_fail:0\r\ncluster_known_nodes:1\r\ncluster_size:1\r\ncluster_current_epoch:0\r\ncluster_my_epoch:0\r\n"
)

var clusterReplies = map[string]func(w *protocol.Writer, self endpoint){
	"slots":  writeSlots,
	"shards": writeShards,
	"info":   func(w *protocol.Writer, _ endpoint) { w.Verbatim(clusterInfo) },
	"myid":   func(w *protocol.Writer, self endpoint) { w.Bulk(self.id) },
	"help":   func(w *protocol.Writer, _ endpoint) { help(w, "CLUSTER", "INFO", "MYID", "SHARDS", "SLOTS") },
}

func describeCluster(b *batch, args []string) protocol.Failure {
	sub := strings.ToLower(protocol.Clip(args[1]))
	reply := clusterReplies[sub]
	switch {
	case reply == nil:
		b.conn.noteUnsupported("cluster")
		return errUnsupported("CLUSTER "+strings.ToUpper(sub), adviceSingleServer)
	case len(args) > 2:
		return protocol.ErrArity("cluster|" + sub)
	}
	reply(&b.early, endpointOf(b.conn.socket))
	return ""
}

// acknowledge handles READONLY and READWRITE, which change nothing in a shard without replicas.
func acknowledge(b *batch, _ []string) protocol.Failure {
	b.early.OK()
	return ""
}

// endpoint is this node's end of a connection.
type endpoint struct {
	id, ip string
	port   int64
	secure bool
}

func endpointOf(socket net.Conn) (e endpoint) {
	address := socket.LocalAddr().String()
	ip, port, _ := net.SplitHostPort(address) // the listener is always TCP
	e.ip = ip
	e.port, _ = strconv.ParseInt(port, 10, 64)
	e.id = fmt.Sprintf("%.20x", sha256.Sum256([]byte(address)))
	_, e.secure = socket.(*tls.Conn)
	return e
}

func writeSlots(w *protocol.Writer, self endpoint) {
	w.Array(1)
	w.Array(3)
	w.Integer(0)
	w.Integer(lastSlot)

	w.Array(4)
	w.Bulk(self.ip)
	w.Integer(self.port)
	w.Bulk(self.id)
	w.Pairs(0)
}

func writeShards(w *protocol.Writer, self endpoint) {
	w.Array(1)
	w.Pairs(2)
	w.Bulk("slots")
	w.Integers(0, lastSlot)
	w.Bulk("nodes")
	w.Array(1)

	portName := "port"
	if self.secure {
		portName = "tls-port"
	}
	w.Pairs(7)
	w.Bulk("id", self.id, portName)
	w.Integer(self.port)
	w.Bulk("ip", self.ip, "endpoint", self.ip, "role", "master", "replication-offset")
	w.Integer(0)
	w.Bulk("health", "online")
}
