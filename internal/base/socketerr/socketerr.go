package socketerr

import (
	"errors"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

// Kind is a kind of socket error, whatever number the system gives it.
type Kind int

// The kinds of socket errors that callers tell apart.
const (
	AddressInUse     Kind = iota // another socket is bound to the address
	Forbidden                    // the port is privileged, reserved, or held exclusively
	Refused                      // nothing listens at the address
	Reset                        // the peer has ended the connection
	TimedOut                     // the system has given up waiting for the peer
	Unreachable                  // there is no route to the host
	OutOfDescriptors             // the process cannot open another socket
)

// errnos lists the numbers of each kind. Winsock's begin at 10000, where no other system has any.
var errnos = [...][]syscall.Errno{
	AddressInUse: {syscall.EADDRINUSE, 10048},   // WSAEADDRINUSE
	Forbidden:    {syscall.EACCES, 10013},       // WSAEACCES
	Refused:      {syscall.ECONNREFUSED, 10061}, // WSAECONNREFUSED
	// Where Unix reports a broken pipe, Windows reports WSAECONNABORTED (10053).
	Reset:            {syscall.ECONNRESET, syscall.EPIPE, 10054, 10053}, // WSAECONNRESET
	TimedOut:         {syscall.ETIMEDOUT, 10060},                        // WSAETIMEDOUT
	Unreachable:      {syscall.EHOSTUNREACH, 10065},                     // WSAEHOSTUNREACH
	OutOfDescriptors: {syscall.EMFILE, syscall.ENFILE, 10024},           // WSAEMFILE
}

// win32Errnos lists the numbers with which Windows can end an asynchronous call instead. Some of
// them mean something else on other systems.
var win32Errnos = [len(errnos)][]syscall.Errno{
	Refused:     {1225},     // ERROR_CONNECTION_REFUSED
	Reset:       {64, 1236}, // ERROR_NETNAME_DELETED, ERROR_CONNECTION_ABORTED
	TimedOut:    {121},      // ERROR_SEM_TIMEOUT
	Unreachable: {1232},     // ERROR_HOST_UNREACHABLE
}

func (k Kind) errnos() []syscall.Errno {
	if runtime.GOOS == "windows" {
		return slices.Concat(errnos[k], win32Errnos[k])
	}
	return errnos[k]
}

// Is reports whether err wraps a system error of the given kind.
func Is(err error, kind Kind) bool {
	return slices.ContainsFunc(kind.errnos(), func(errno syscall.Errno) bool { return errors.Is(err, errno) })
}

// Mentions is like [Is] for an error from a library that keeps its cause only as text. It asks the
// system for the wording, which on Windows depends on the installed languages.
func Mentions(err error, kind Kind) bool {
	text := err.Error()
	return slices.ContainsFunc(kind.errnos(), func(errno syscall.Errno) bool { return strings.Contains(text, errno.Error()) })
}

// IsTemporary reports whether Accept may succeed later, after it has failed with err.
func IsTemporary(err error) bool {
	var t interface{ Temporary() bool }
	if errors.As(err, &t) && t.Temporary() {
		return true
	}
	return Is(err, OutOfDescriptors)
}
