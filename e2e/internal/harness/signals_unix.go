//go:build unix

package harness

import (
	"os/exec"
	"syscall"
)

// The signals that pause and resume a process. Package syscall lacks them on Windows.
const (
	SigStop = syscall.SIGSTOP
	SigCont = syscall.SIGCONT
)

// UseOwnProcessGroup makes cmd start in a new process group, for KillProcessGroup.
func UseOwnProcessGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
}

// KillProcessGroup kills cmd and the processes that it has started.
func KillProcessGroup(cmd *exec.Cmd) {
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
}
