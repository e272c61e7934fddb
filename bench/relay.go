package main

import (
	"bytes"
	"net"
	"time"
)

// relayHost is the address that delayed nodes advertise. There, a relay has each node's peer port.
const relayHost = "127.0.0.2"

func onRelayHost(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // it was a listener's address
	return net.JoinHostPort(relayHost, port)
}

// relay forwards connections from one address to another, and delays each direction.
// Unlike netem, it needs neither root nor a kernel module.
func (l *lab) relay(from, to string, delay time.Duration) error {
	listener, err := new(net.ListenConfig).Listen(l.ctx, "tcp", from)
	if err != nil {
		return err
	}
	l.cleanups = append(l.cleanups, func() { _ = listener.Close() }) // the connections end with their nodes
	go func() {
		for {
			caller, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := new(net.Dialer).DialContext(l.ctx, "tcp", to)
			if err != nil {
				_ = caller.Close() // it will connect again
				continue
			}
			go copyLate(server, caller, delay)
			go copyLate(caller, server, delay)
		}
	}()
	return nil
}

// copyLate copies src to dst, and then closes dst. It goes on reading while earlier bytes wait,
// so that the delays of consecutive messages overlap as they do on a network.
func copyLate(dst, src net.Conn, delay time.Duration) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan chunk, 1024)
	go func() {
		defer close(inFlight)
		buffer := make([]byte, 64<<10)
		for {
			n, err := src.Read(buffer)
			if err != nil {
				return
			}
			inFlight <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for c := range inFlight {
		time.Sleep(time.Until(c.due))
		_, _ = dst.Write(c.data) // if dst has failed, the other direction closes src
	}
	_ = dst.Close()
}
