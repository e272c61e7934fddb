// Package freeport reserves loopback ports for servers that cannot listen on port 0, because
// their address is needed before they start or after they have stopped.
//
// Listening on port 0 and closing the listener does not reserve a port: the kernel can give it
// to the next socket of any process. This package uses ports below the default ephemeral range
// of Linux, macOS and Windows, which the kernel does not assign by itself.
//
// Several test binaries run at once, so each port also has a lock that works across processes.
// The lock is a listener on a second port, which the kernel releases even if the process crashes.
package freeport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/base/socketerr"
)

// The ports for servers are 20000 to 25999. Those for their locks are 26000 to 31999.
const (
	firstPort = 20_000
	numPorts  = 6_000
)

// A process tries the ports in order, from a random one. A port that has been released is thus
// seldom reused while clients of its previous server still connect to it.
var (
	offset = rand.Int64N(numPorts) //nolint:gosec // not a secret
	tried  atomic.Int64
)

// Reserve returns an address on the loopback host that is free for TCP and UDP. No other call,
// in this process or another, returns its port until release is called.
func Reserve(host string) (addr string, release func(), err error) {
	for range numPorts {
		port := firstPort + int((offset+tried.Add(1))%numPorts)
		release, err = reservePort(host, port)
		if err == nil {
			return address(host, port), release, nil
		}
		taken := socketerr.Is(err, socketerr.AddressInUse) || socketerr.Is(err, socketerr.Forbidden)
		if !taken {
			return "", nil, err // every other port would fail too
		}
	}
	return "", nil, fmt.Errorf("no port from %d to %d is free: %w", firstPort, firstPort+numPorts-1, err)
}

func reservePort(host string, port int) (release func(), err error) {
	lock, err := new(net.ListenConfig).Listen(context.Background(), "tcp", address("127.0.0.1", port+numPorts))
	if err != nil {
		return nil, err
	}
	release = func() { _ = lock.Close() }

	// A program that does not know about the locks may use the port.
	if err := checkUnused(address(host, port)); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

func checkUnused(addr string) error {
	var config net.ListenConfig
	tcp, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return err
	}
	udp, err := config.ListenPacket(context.Background(), "udp", addr)
	if err != nil {
		return errors.Join(err, tcp.Close())
	}
	return errors.Join(udp.Close(), tcp.Close())
}

func address(host string, port int) string {
	return net.JoinHostPort(host, strconv.Itoa(port))
}
