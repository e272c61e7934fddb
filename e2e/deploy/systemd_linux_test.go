package deploy

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// bootedRoot is an overlayRoot in which systemd runs, in a container.
type bootedRoot struct {
	*overlayRoot
	init string // the pid of systemd
}

// scratchCgroups returns the cgroup.procs file of a new cgroup in each
// hierarchy that systemd manages. The cgroups are removed after the test.
func scratchCgroups(t *testing.T) (procs []string) {
	t.Helper()
	hierarchies := []string{"/sys/fs/cgroup"}
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.procs"); err != nil {
		hierarchies = []string{"/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"}
	}
	for _, hierarchy := range hierarchies {
		// systemd-nspawn expects the same path in each.
		dir := filepath.Join(hierarchy, fmt.Sprint("murmurate-test-", os.Getpid()))
		if err := os.Mkdir(dir, 0o755); err != nil {
			harness.Unable(t, "cannot create a cgroup: "+err.Error())
		}
		procs = append(procs, filepath.Join(dir, "cgroup.procs"))
		t.Cleanup(func() { harness.Run(t, "", "find", dir, "-depth", "-type", "d", "-delete") })
	}
	return procs
}

// boot starts systemd with no units but the journal and what the test starts.
func (o *overlayRoot) boot() *bootedRoot {
	t := o.t
	t.Helper()
	// Start from a system with nothing enabled, and with Debian's default policy for package scripts.
	o.run("sh", "-ec", "rm -rf /etc/systemd/system/* /usr/sbin/policy-rc.d /usr/lib/systemd/system/*.target.wants; : >/etc/fstab")
	harness.WriteFile(t, o.path("/etc/systemd/system/test.target"), "[Unit]\nWants=basic.target systemd-journald.service\n")
	harness.Run(t, "", "nsenter", "--target", o.pid, "--mount", "umount", o.dir+"/dev", o.dir+"/proc", o.dir+"/run") // the container gets its own
	join := ""
	for _, procs := range scratchCgroups(t) {
		join += "echo $$ >" + procs + "; "
	}
	n := harness.StartPackaged(t, "systemd", o.packagedHost.command("--target", o.pid, "--mount", "sh", "-ec", join+`exec "$@"`, "sh",
		harness.Find(t, "systemd-nspawn"), "--directory", o.dir, "--register=no", "--keep-unit", "--link-journal=no",
		"--console=pipe", "--boot", "systemd.unit=test.target"))
	b := &bootedRoot{overlayRoot: o}
	n.Eventually("boot", func() bool {
		pid, _ := exec.Command("pgrep", "--parent", fmt.Sprint(n.Cmd.Process.Pid), "--exact", "systemd").Output()
		b.init = strings.TrimSpace(string(pid))
		return b.init != "" && b.command("systemctl", "is-active", "test.target").Run() == nil
	})
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := b.command("journalctl", "--no-pager").CombinedOutput()
			t.Logf("journal:\n%s", log)
		}
	})
	return b
}

func (b *bootedRoot) command(line ...string) *exec.Cmd {
	cmd := exec.Command("nsenter", slices.Concat([]string{"--target", b.init, "--all", "--root", "--wd"}, line)...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	return cmd
}

func (b *bootedRoot) run(line ...string) string {
	b.t.Helper()
	return harness.StdoutOf(b.t, b.command(line...))
}

func (b *bootedRoot) property(name string) string {
	b.t.Helper()
	return b.run("systemctl", "show", "--value", "--property", name, "murmurate")
}

// TestLongSystemd runs the packaged unit, with its sandbox, under a real systemd.
func TestLongSystemd(t *testing.T) {
	harness.Long(t)
	b := newOverlayRoot(t, releaseSnapshot(t).deb()).boot()
	b.run("dpkg", "--no-triggers", "--install", "/first.deb")
	if state := b.property("ActiveState"); state != "inactive" {
		t.Fatalf("after installation the service is %s", state)
	}
	config := harness.ReadFile(t, b.path(debConfig)) + `  - {name: once, limits: [{algorithm: sliding_log, rate: 1/h}]}
`
	harness.WriteFile(t, b.path(debConfig), config)
	b.run("systemctl", "enable", "--now", "murmurate")
	b.awaitReady()
	wantDefaultLimit(t, func() int { return b.check("default") })
	if status := b.check("once"); status != http.StatusOK {
		t.Fatalf("the first check got %d", status)
	}

	pid := b.property("MainPID")
	status := b.run("cat", "/proc/"+pid+"/status")
	for _, want := range []string{"Uid:\t" + b.run("id", "-u", "murmurate"), "Seccomp:\t2", "NoNewPrivs:\t1", "CapBnd:\t0000000000000000"} {
		if !strings.Contains(status, want) {
			t.Errorf("the process status lacks %q:\n%s", want, status)
		}
	}
	if info, err := os.Stat(b.path(debData)); err != nil || info.Mode() != fs.ModeDir|0o700 {
		t.Errorf("the data directory is %+v (%v)", info, err)
	}
	if metrics := b.run("curl", "--silent", "http://127.0.0.1:7380/metrics"); !strings.Contains(metrics, "\nprocess_start_time_seconds ") {
		t.Error("the node cannot read its process metrics from /proc")
	}
	// These run in the same sandbox as the node. hostname uses netlink.
	b.run("mkdir", "/etc/systemd/system/murmurate.service.d")
	harness.WriteFile(t, b.path("/etc/systemd/system/murmurate.service.d/probe.conf"), `[Service]
ExecReload=cat /proc/self/cgroup /proc/self/mountinfo /proc/sys/net/core/somaxconn /etc/resolv.conf
ExecReload=ls /sys/fs/cgroup
ExecReload=hostname --all-ip-addresses
`)
	b.run("systemctl", "daemon-reload")

	harness.WriteFile(t, b.path(debConfig), config+"nonsense: true\n")
	if b.command("systemctl", "reload", "murmurate").Run() == nil {
		t.Error("a reload with an invalid file succeeded")
	}
	harness.WriteFile(t, b.path(debConfig), config+planPolicy)
	b.run("systemctl", "reload", "murmurate")
	testkit.Eventually(t, "the reload", func() bool { return b.check("plan") == http.StatusOK })
	wantPlanAdmits(t, 29, b.packagedHost)
	if b.property("MainPID") != pid {
		t.Error("a reload restarted the node")
	}

	b.run("dpkg", "--no-triggers", "--install", "/second.deb")
	b.awaitReady()
	if status := b.check("once"); status != http.StatusTooManyRequests || b.property("MainPID") == pid {
		t.Errorf("the upgrade did not restart the node with its counters: status %d", status)
	}

	b.run("systemctl", "kill", "--signal", "KILL", "murmurate")
	testkit.Eventually(t, "the restart", func() bool { return b.property("NRestarts") == "1" })
	b.awaitReady()
	wantPlanAdmits(t, 0, b.packagedHost)

	b.run("dpkg", "--no-triggers", "--purge", "murmurate")
	if b.check("default") != 0 || b.has(debData) || b.has(debWanted) {
		t.Error("the purge left the service or its data")
	}
	if log := b.run("journalctl", "--unit", "murmurate"); strings.Contains(log, "not permitted") || strings.Contains(log, "memory limit;") ||
		!strings.Contains(log, "Deactivated successfully") {
		t.Errorf("the node was hindered by the sandbox, or did not stop in order:\n%s", log)
	}
}
