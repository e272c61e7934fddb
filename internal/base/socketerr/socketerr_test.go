package socketerr_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/internal/testkit"
)

const noFailure socketerr.Kind = -1

// wantFailure checks that err is of that kind and no other, also once it is only text.
func wantFailure(t *testing.T, err error, want socketerr.Kind) {
	t.Helper()
	if err == nil {
		t.Fatal("no error")
	}
	text := errors.New(err.Error())
	for kind := socketerr.AddressInUse; kind <= socketerr.OutOfDescriptors; kind++ {
		if got := socketerr.Is(err, kind); got != (kind == want) {
			t.Errorf("Is(%q, %d) = %t", err, kind, got)
		}
		if got := socketerr.Mentions(text, kind); got != (kind == want) {
			t.Errorf("Mentions(%q, %d) = %t", text, kind, got)
		}
	}
}

func opError(errno syscall.Errno) error {
	return &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("call", errno)}
}

func TestFailuresHaveTheNumbersOfUnixAndWindows(t *testing.T) {
	for kind, errnos := range map[socketerr.Kind][]syscall.Errno{
		socketerr.AddressInUse:     {syscall.EADDRINUSE, 10048},
		socketerr.Forbidden:        {syscall.EACCES, 10013},
		socketerr.Refused:          {syscall.ECONNREFUSED, 10061},
		socketerr.Reset:            {syscall.ECONNRESET, syscall.EPIPE, 10053, 10054},
		socketerr.TimedOut:         {syscall.ETIMEDOUT, 10060},
		socketerr.Unreachable:      {syscall.EHOSTUNREACH, 10065},
		socketerr.OutOfDescriptors: {syscall.EMFILE, 10024},
		noFailure:                  {syscall.EADDRNOTAVAIL, 10049},
	} {
		for _, errno := range errnos {
			wantFailure(t, fmt.Errorf("wrapped: %w", opError(errno)), kind)
		}
	}
	wantFailure(t, io.EOF, noFailure)
}

func TestWin32NumbersCountOnlyOnWindows(t *testing.T) {
	const netnameDeleted = 64 // ENONET on Linux, and EHOSTDOWN on macOS
	if got := socketerr.Is(opError(netnameDeleted), socketerr.Reset); got != (runtime.GOOS == "windows") {
		t.Errorf("Is(%q, Reset) = %t", opError(netnameDeleted), got)
	}
}

func TestFailuresOfRealSockets(t *testing.T) {
	listener := testkit.Listen(t)
	addr := listener.Addr().String()
	peer := testkit.Value(net.Dial("tcp", addr)).(*net.TCPConn)
	defer peer.Close()
	accepted := testkit.Value(listener.Accept())
	defer accepted.Close()

	t.Run("address in use", func(t *testing.T) {
		_, err := net.Listen("tcp", addr)
		wantFailure(t, err, socketerr.AddressInUse)
	})
	t.Run("refused", func(t *testing.T) {
		_, err := net.Dial("tcp", peer.LocalAddr().String()) // bound, but not listening
		wantFailure(t, err, socketerr.Refused)
	})
	t.Run("reset", func(t *testing.T) {
		testkit.Must(t, peer.SetLinger(0), peer.Close())
		_, _ = accepted.Read(make([]byte, 1)) // waits for the reset
		_, err := accepted.Write([]byte("late"))
		wantFailure(t, err, socketerr.Reset)
	})
}

func TestAcceptIsRetriedWhenDescriptorsRunOut(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE, 10024} {
		if !socketerr.IsTemporary(opError(errno)) {
			t.Errorf("%q would end a server", opError(errno))
		}
	}
	if socketerr.IsTemporary(net.ErrClosed) {
		t.Error("a closed listener would be tried again")
	}
}
