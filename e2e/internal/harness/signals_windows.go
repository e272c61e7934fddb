package harness

import (
	"os/exec"
	"syscall"
)

// Windows has no signals that pause and resume a process. These values let the package
// compile, and sending either of them returns an error.
const (
	SigStop = syscall.Signal(-1)
	SigCont = syscall.Signal(-2)
)

// UseOwnProcessGroup does nothing on Windows.
func UseOwnProcessGroup(*exec.Cmd) {}

// KillProcessGroup kills only cmd itself, because Windows cannot kill a process group.
func KillProcessGroup(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
}
