package freeport

import (
	"io"
	"net"
	"testing"
)

const loopback = "127.0.0.1"

func reserve(t *testing.T) (addr string, release func()) {
	t.Helper()
	addr, release, err := Reserve(loopback)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return addr, release
}

// rewind makes the next search begin at the port that was reserved last, as another process might.
func rewind() { tried.Add(-1) }

// If the reserved ports were ephemeral ones, about ten of the listeners would get one.
func TestKernelDoesNotAssignReservedPorts(t *testing.T) {
	reserved := make(map[string]bool)
	for range 400 {
		addr, _ := reserve(t)
		reserved[addr] = true
	}
	for range 200 {
		l, err := net.Listen("tcp", loopback+":0")
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
		if reserved[l.Addr().String()] {
			t.Errorf("a listener on port 0 got the reserved address %s", l.Addr())
		}
	}
}

func TestReservedPortIsSkipped(t *testing.T) {
	first, _ := reserve(t)
	rewind()
	second, _ := reserve(t)
	if second == first {
		t.Errorf("%s was reserved twice", first)
	}
}

func TestPortInUseIsSkipped(t *testing.T) {
	for network, listen := range map[string]func(string) (io.Closer, error){
		"tcp": func(addr string) (io.Closer, error) { return net.Listen("tcp", addr) },
		"udp": func(addr string) (io.Closer, error) { return net.ListenPacket("udp", addr) },
	} {
		t.Run(network, func(t *testing.T) {
			used, release := reserve(t)
			server, err := listen(used)
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			release()

			rewind()
			got, _ := reserve(t)
			if got == used {
				t.Errorf("%s was reserved although a server listens on it", used)
			}
		})
	}
}
