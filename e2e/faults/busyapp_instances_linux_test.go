package faults

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// appSize is how many instances a busy application has.
const appSize = 3

// busyApp is an application whose busy instances share one core. Every other process runs on the test's core.
type busyApp struct {
	*trial
	instances []*harness.Node // those that take calls
	busy      []*harness.Node // those of instances that get the load
	lasts     time.Duration   // of the load

	onBusyCore []string      // the command that runs a busy instance
	next       harness.Setup // the program, arguments and wrapper of the next process
	hashing    callRecorder
	failed     atomic.Pointer[harness.Node] // the instance that the test has killed or stopped
}

// newBusyApp starts no process. Build the programs first, because it confines the test to one core.
func newBusyApp(t *testing.T) *busyApp {
	a := &busyApp{lasts: loadDuration(t, 22*time.Second), onBusyCore: separateCores(t)}
	logs := appLogs(t)
	a.trial = trialOn(harness.StartCluster(t, harness.ClusterOptions{
		Env: []string{"GOMAXPROCS=2", "MURMURATE_CLUSTER_SECRET=the-secret-of-a-busy-application"},
		Each: func(s *harness.Setup) {
			s.Program = a.next.Program
			s.Args = a.next.Args
			s.Wrapper = a.next.Wrapper
			s.Log = logs(s.Name)
		},
	}))
	return a
}

// appLogs is keptLogs, but also writes to the directory that "go test -artifacts" keeps.
func appLogs(t *testing.T) func(name string) io.Writer {
	kept := keptLogs(t)
	return func(name string) io.Writer {
		log := kept(name)
		if log == nil {
			return nil
		}
		return io.MultiWriter(log, createArtifact(t, name+".log"))
	}
}

func createArtifact(t *testing.T, name string) io.Writer {
	file := testkit.Value(os.Create(filepath.Join(t.ArtifactDir(), name)))
	t.Cleanup(func() { file.Close() })
	return file
}

func busyService(t *testing.T) string {
	return harness.BuildService(t, "internal/busyservice", os.Getenv("E2E_COMMIT"))
}

// startInstances starts the instances app1 to app3, of which the first so many will be busy.
func (a *busyApp) startInstances(program string, busy int, args ...string) {
	for i := range appSize {
		a.next = harness.Setup{Program: program, Args: args}
		if i < busy {
			a.next.Wrapper = a.onBusyCore
		}
		a.instances = append(a.instances, a.Start(fmt.Sprint("app", i+1)))
	}
	a.busy = a.instances[:busy]
	calibrateHash(a.instances[0])
	time.Sleep(2 * time.Second)
}

// startEmbeddedApp starts instances whose nodes own the keys.
func startEmbeddedApp(t *testing.T, busy int, args ...string) *busyApp {
	service := busyService(t)
	a := newBusyApp(t)
	a.startInstances(service, busy, args...)
	a.Agree()
	return a
}

// startAppWithIdleOwners starts three idle owners, and three busy instances in the client role.
func startAppWithIdleOwners(t *testing.T) *busyApp {
	service := busyService(t)
	a := newBusyApp(t)
	a.startOwners(service)
	a.startInstances(service, appSize, "--role", "client")
	return a
}

// startAppWithDaemons starts three idle daemons, and three busy instances that use the Go client.
func startAppWithDaemons(t *testing.T) *busyApp {
	service := busyService(t)
	daemon := floodProgram(t, false)
	a := newBusyApp(t)
	addresses := a.startOwners(daemon)
	a.startInstances(service, appSize, "--daemons", strings.Join(addresses, ","))
	return a
}

// startOwners starts three nodes that no user calls, and returns their HTTP addresses.
func (a *busyApp) startOwners(program string) (addresses []string) {
	a.next = harness.Setup{Program: program}
	for i := range 3 {
		owner := a.Start(fmt.Sprint("owner", i+1))
		addresses = append(addresses, owner.HTTP)
	}
	a.Agree()
	return addresses
}

// startRedisApp starts an idle Redis, and instances that use redis_rate.
func startRedisApp(t *testing.T, busy int) *busyApp {
	redis := harness.Find(t, "redis-server")
	service := harness.Build(t, "e2e/testdata/redis/libraries/busyservice")
	a := newBusyApp(t)
	address := testkit.FreeAddr(t)
	host, port, _ := strings.Cut(address, ":")
	command := exec.Command(redis, "--bind", host, "--port", port, "--save", "", "--dir", t.TempDir())
	harness.StartPackaged(t, "redis", command).AwaitLog("Ready to accept connections")
	a.startInstances(service, busy, "--redis", address)
	return a
}

// balance returns the instance whose turn it is. Like a load balancer, it skips one that has failed.
func (a *busyApp) balance(turn int) *harness.Node {
	serving := harness.Without(a.instances, a.failed.Load())
	return serving[turn%len(serving)]
}
