package e2e

import (
	"os/exec"
	"syscall"
)

// Windows has no signals that pause and resume a process. These values let the package
// compile, and sending either of them returns an error.
const (
	sigStop = syscall.Signal(-1)
	sigCont = syscall.Signal(-2)
)

func useOwnProcessGroup(*exec.Cmd) {}

// killProcessGroup kills only cmd itself, because Windows cannot kill a process group.
func killProcessGroup(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
}
