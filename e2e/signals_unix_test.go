//go:build unix

package e2e

import (
	"os/exec"
	"syscall"
)

// The signals that pause and resume a process. Package syscall lacks them on Windows.
const (
	sigStop = syscall.SIGSTOP
	sigCont = syscall.SIGCONT
)

// useOwnProcessGroup makes cmd start in a new process group, for killProcessGroup.
func useOwnProcessGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
}

// killProcessGroup kills cmd and the processes that it has started.
func killProcessGroup(cmd *exec.Cmd) {
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
}
