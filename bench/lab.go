package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/murmurate/murmurate/internal/testkit/freeport"
)

// lab is where everything is built, runs and is measured. All servers share one processor,
// and the load has another, except in onTwoCores.
type lab struct {
	starts   int
	rounds   int // in each start
	length   time.Duration
	only     regexp.Regexp
	profiles string // a directory; if set, profiles are taken instead of figures
	against  string // a commit; if set, it is the baseline, and no group is measured
	pgo      bool   // if set, the release profile is written, and no group is measured
	prebuilt bool   // if set, the programs in bin are used as they are

	figures   figures       // of the current start
	lastStart bool          // long runs are made only in a group's last start
	building  time.Duration // the time that the group has spent on builds

	ctx      context.Context
	bin      string          // for programs; kept, so that the next run need not link them
	built    map[string]bool // by package
	dir      string          // for configurations and logs
	cpus     []string        // the servers', and the load's
	systems  map[*contender]*system
	cleanups []func()
	audits   []func() error // verify the servers' state after the rounds of a comparison
	commit   string         // if set, the nodes that start are built from it
	twoCores bool           // if set, the servers that start may use the load's processor too
}

func (l *lab) open(ctx context.Context) (err error) {
	l.ctx = ctx
	l.built = make(map[string]bool)
	l.systems = make(map[*contender]*system)
	if _, err := exec.LookPath("taskset"); err != nil {
		return fmt.Errorf("install util-linux: %w", err)
	}
	l.bin, err = filepath.Abs(".bin")
	if err != nil {
		return err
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
	l.dir, err = os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	runtime.GOMAXPROCS(1)
	return l.moveToLoadCPU(process(os.Getpid()))
}

func (l *lab) moveToLoadCPU(p process) error {
	_, err := l.output("taskset", "--all-tasks", "--pid", "--cpu-list", l.cpus[1], fmt.Sprint(p))
	return err
}

func (l *lab) close() {
	l.stopAll()
	_ = os.RemoveAll(l.dir) // it is among the temporary files
}

// output runs a command on both processors.
func (l *lab) output(command ...string) (string, error) {
	cmd := l.pinned(strings.Join(l.cpus, ","), command)
	cmd.Env = append(os.Environ(), "GOBIN="+l.bin)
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
	if !l.built[pkg] && !l.prebuilt {
		began := time.Now()
		if _, err := l.output("go", "-C", dir, "install", pkg); err != nil {
			return "", err
		}
		l.built[pkg] = true
		l.building += time.Since(began)
	}
	return filepath.Join(l.bin, name), nil
}

// writeFile writes a file into a new directory, and returns its path.
func (l *lab) writeFile(name, text string) (string, error) {
	dir, err := os.MkdirTemp(l.dir, "")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, name)
	return path, os.WriteFile(path, []byte(text), 0o600)
}

// start starts a server, which runs until stopAll.
func (l *lab) start(env []string, command ...string) (process, error) {
	said, err := os.OpenFile(filepath.Join(l.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { _ = said.Close() }() // the server has its own
	cpus := l.cpus[0]
	if l.twoCores {
		cpus = strings.Join(l.cpus, ",")
	}
	state, err := os.MkdirTemp(l.dir, "state-") // a daemon must not find the counters of an earlier one
	if err != nil {
		return 0, err
	}
	cmd := l.pinned(cpus, command)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), isSetting), env...)
	cmd.Env = append(cmd.Env, "XDG_STATE_HOME="+state)
	cmd.Dir = l.dir
	cmd.Stdout = said
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	l.cleanups = append(l.cleanups, func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // reports the kill
	})
	return process(cmd.Process.Pid), nil
}

// onTwoCores returns a group whose servers have both processors. A Go process with only one wakes up far
// fewer threads, which would hide much of what a light load costs in production.
func onTwoCores(measure func(*lab) error) func(*lab) error {
	return func(l *lab) error {
		l.twoCores = true
		defer func() { l.twoCores = false }()
		return measure(l)
	}
}

// isSetting reports whether an environment variable would change a default of Murmurate.
func isSetting(variable string) bool { return strings.HasPrefix(variable, "MURMURATE_") }

// stopAll closes all connections and stops all servers.
func (l *lab) stopAll() {
	for _, cleanup := range slices.Backward(l.cleanups) {
		cleanup()
	}
	l.cleanups = nil
	l.audits = nil
	clear(l.systems)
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

// addresses reserves n ports on 127.0.0.host until stopAll.
func (l *lab) addresses(host, n int) (free []string, err error) {
	for range n {
		addr, release, err := freeport.Reserve(fmt.Sprint("127.0.0.", host))
		if err != nil {
			return nil, err
		}
		l.cleanups = append(l.cleanups, release)
		free = append(free, addr)
	}
	return free, nil
}
