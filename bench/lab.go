package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// lab is where everything is built, runs and is measured. All servers share one processor,
// and the load has another.
type lab struct {
	rounds  int
	length  time.Duration
	only    regexp.Regexp
	figures figures

	ctx     context.Context
	dir     string   // for programs and logs
	cpus    []string // the servers', and the load's
	running []*exec.Cmd
}

func (l *lab) open(ctx context.Context) (err error) {
	l.ctx = ctx
	for tool, remedy := range map[string]string{"taskset": "apt-get install util-linux", "redis-server": "install Redis 8.8 or later"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("%s is missing: %s", tool, remedy)
		}
	}
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil || allowed.Count() < 2 {
		return errors.Join(errors.New("two processors are needed"), err)
	}
	for cpu := 0; len(l.cpus) < 2; cpu++ {
		if allowed.IsSet(cpu) {
			l.cpus = append(l.cpus, strconv.Itoa(cpu))
		}
	}
	if l.dir, err = os.MkdirTemp("", "bench"); err != nil {
		return err
	}
	runtime.GOMAXPROCS(1)
	_, err = l.output("taskset", "--all-tasks", "--pid", "--cpu-list", l.cpus[1], strconv.Itoa(os.Getpid()))
	return err
}

func (l *lab) close() {
	l.stopAll()
	_ = os.RemoveAll(l.dir) // it is among the temporary files
}

// output runs a command on both processors.
func (l *lab) output(command ...string) (string, error) {
	cmd := l.pinned(strings.Join(l.cpus, ","), command)
	cmd.Env = append(os.Environ(), "GOBIN="+l.dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	return string(out), nil
}

func (l *lab) pinned(cpus string, command []string) *exec.Cmd {
	return exec.CommandContext(l.ctx, "taskset", append([]string{"--cpu-list", cpus}, command...)...) //nolint:gosec // its own programs
}

// program builds a package as seen from a directory, once, and returns the program's path.
func (l *lab) program(dir, pkg string) (string, error) {
	name, _, _ := strings.Cut(filepath.Base(pkg), "@")
	path := filepath.Join(l.dir, name)
	_, err := os.Stat(path)
	if err != nil {
		_, err = l.output("go", "-C", dir, "install", pkg)
	}
	return path, err
}

// start starts a server, which runs until stopAll.
func (l *lab) start(env []string, command ...string) (process, error) {
	said, err := os.OpenFile(filepath.Join(l.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { _ = said.Close() }() // the server has its own
	cmd := l.pinned(l.cpus[0], command)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), l.dir, said, said
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	l.running = append(l.running, cmd)
	return process(cmd.Process.Pid), nil
}

func (l *lab) stopAll() {
	for _, cmd := range l.running {
		_, _ = cmd.Process.Kill(), cmd.Wait() // which says that it was killed
	}
	l.running = nil
}

// await tries until there is no error, for half a minute.
func (l *lab) await(what string, try func() error) error {
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := try()
		if err == nil || l.ctx.Err() != nil {
			return l.ctx.Err()
		}
		if time.Since(began) > 30*time.Second {
			said, _ := os.ReadFile(filepath.Join(l.dir, "log"))
			return fmt.Errorf("waiting for %s: %w\n%s", what, err, said[max(len(said)-2000, 0):])
		}
	}
}

// addresses finds n free ports on 127.0.0.host.
func (l *lab) addresses(host, n int) (free []string, err error) {
	for range n {
		listener, err := new(net.ListenConfig).Listen(l.ctx, "tcp", fmt.Sprintf("127.0.0.%d:0", host))
		if err != nil {
			return nil, err
		}
		defer func() { _ = listener.Close() }() // when all are found, so that they differ
		free = append(free, listener.Addr().String())
	}
	return free, nil
}
