//go:build linux && (amd64 || arm64)

package diskfault

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/murmurate/murmurate/internal/base/safefile"
)

// Op is a system call that is about to run.
type Op struct {
	// Kind is "write" (pwrite), "sync", "truncate", "rename", "link" or "symlink".
	Kind string
	// File is a path that opens the file or directory. It is not set for a rename
	// or a link.
	File string
	// Offset and Len locate a write.
	Offset, Len int64
}

// Hook returns the error with which op fails, or 0 to let it run. It may block.
type Hook func(op Op) syscall.Errno

var kinds = map[uint32]string{
	unix.SYS_PWRITE64: "write", unix.SYS_FSYNC: "sync", unix.SYS_FDATASYNC: "sync", unix.SYS_FTRUNCATE: "truncate",
	unix.SYS_RENAMEAT: "rename", unix.SYS_RENAMEAT2: "rename", unix.SYS_LINKAT: "link", unix.SYS_SYMLINKAT: "symlink",
}

var hook atomic.Pointer[Hook]

// Set installs h for the process of the running [Test]. Nil lets every call run.
func Set(h Hook) { hook.Store(&h) }

const childEnv = "DISKFAULT_TEST"

// Test runs the body of a top-level test in a process of its own, because a
// seccomp filter cannot be removed. It skips the test if the kernel refuses one.
func Test(t *testing.T, body func(t *testing.T)) {
	t.Helper()
	if os.Getenv(childEnv) == t.Name() {
		listener, errno := install()
		if errno != 0 {
			t.Skipf("seccomp user notification is not available: %v", errno)
		}
		safefile.SkipSyncsForTests(false) // a hook cannot fail a sync that is never made
		go serve(listener)
		if t.Run("child", body) {
			syscall.Exit(0) // serve never ends, which TestMain would report as a leak
		}
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=5m", "-test.run=^"+t.Name()+"$") //nolint:gosec // this test binary
	cmd.Env = append(os.Environ(), childEnv+"="+t.Name())
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(out, []byte("--- SKIP")) {
		t.SkipNow()
	}
}

func install() (listener uintptr, errno syscall.Errno) {
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the call's number
	for number := range kinds {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: number, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) // seccomp fails if this was needed
	// Without WAIT_KILLABLE_RECV, the runtime's signals would restart a call and
	// the hook would see it twice.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV |
		unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	listener, _, errno = unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program))) //nolint:gosec // x/sys has no wrapper
	return listener, errno
}

// request is the kernel's struct seccomp_notif.
type request struct {
	id        uint64
	_, _      uint32
	number, _ uint32
	_         uint64
	args      [6]uint64
}

// response is the kernel's struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	errno int32
	flags uint32
}

func serve(listener uintptr) {
	for {
		var r request
		if ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, &r) { // fails if a signal has interrupted the caller
			go respond(listener, r)
		}
	}
}

func respond(listener uintptr, r request) {
	op := Op{Kind: kinds[r.number], Len: int64(r.args[2]), Offset: int64(r.args[3])}
	if op.Kind != "rename" && op.Kind != "link" && op.Kind != "symlink" {
		op.File = fmt.Sprint("/proc/self/fd/", r.args[0])
	}
	answer := response{id: r.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	if h := hook.Load(); h != nil && *h != nil {
		if errno := (*h)(op); errno != 0 {
			answer = response{id: r.id, errno: -int32(errno)}
		}
	}
	ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, &answer)
}

func ioctl[T any](fd, request uintptr, arg *T) (ok bool) {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(arg))) //nolint:gosec // x/sys has no wrapper
		if errno != unix.EINTR {
			return errno == 0
		}
	}
}
