package deploy

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const (
	debConfig = "/etc/murmurate/murmurate.yaml"
	debData   = "/var/lib/murmurate"
	debUnit   = "/usr/lib/systemd/system/murmurate.service"
	debWanted = "/etc/systemd/system/multi-user.target.wants/murmurate.service"
)

// overlayRoot is a copy-on-write view of this machine's root file system, in a private
// mount namespace. What is installed there is kept in memory and ends with the test.
type overlayRoot struct {
	*packagedHost
	dir string // in the namespace
	pid string // of a process in the namespace
}

// mountOverlay covers /run, so that nothing in the namespace can reach the machine's systemd.
const mountOverlay = `set -e
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs "$0"
cd "$0"
mkdir -m 755 upper work root
mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
mount -t tmpfs -o mode=755 tmpfs root/run
mount -t tmpfs -o mode=755 tmpfs root/dev
mknod -m 666 root/dev/null c 1 3
mount -t proc -o ro proc root/proc
echo mounted
exec sleep 3600`

// newOverlayRoot returns a root that holds the package as /first.deb, and with a higher version as /second.deb.
func newOverlayRoot(t *testing.T, deb string) *overlayRoot {
	t.Helper()
	host := newPackagedHosts(t, 1)[0]
	dir := t.TempDir()
	holder := harness.StartPackaged(t, "overlay", exec.Command(harness.Find(t, "unshare"), "--mount", "--propagation", "private", "sh", "-c", mountOverlay, dir))
	holder.Eventually("be mounted", func() bool { return strings.HasSuffix(holder.Output(), "mounted\n") })
	o := &overlayRoot{packagedHost: host, dir: filepath.Join(dir, "root"), pid: strconv.Itoa(holder.Cmd.Process.Pid)}
	if o.has("/etc/murmurate") {
		harness.Unable(t, "murmurate is installed on this machine")
	}
	harness.WriteFile(t, o.path("/first.deb"), harness.ReadFile(t, deb))
	o.run("sh", "-ec", `dpkg-deb --raw-extract first.deb second
sed -i 's/^Version: .*/&+1/' second/DEBIAN/control
dpkg-deb -Znone --build second`)
	return o
}

// path returns the name by which the test reaches a file in the root.
func (o *overlayRoot) path(name string) string {
	return filepath.Join("/proc", o.pid, "root", o.dir, name)
}

func (o *overlayRoot) has(name string) bool {
	_, err := os.Lstat(o.path(name))
	return err == nil
}

func (o *overlayRoot) command(line ...string) *exec.Cmd {
	cmd := o.packagedHost.command(append([]string{"--target", o.pid, "--mount", "chroot", o.dir}, line...)...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	return cmd
}

func (o *overlayRoot) run(line ...string) string {
	o.t.Helper()
	return harness.StdoutOf(o.t, o.command(line...))
}

func (o *overlayRoot) as(user string, line ...string) *exec.Cmd {
	return o.command(append([]string{"setpriv", "--reuid", user, "--regid", o.run("id", "-g", user), "--clear-groups", "env"}, line...)...)
}

// unitValues returns the values of a setting in the installed unit.
func (o *overlayRoot) unitValues(setting string) (values []string) {
	for _, match := range regexp.MustCompile(`(?m)^`+setting+`=(.*)$`).FindAllStringSubmatch(harness.ReadFile(o.t, o.path(debUnit)), -1) {
		values = append(values, match[1])
	}
	return values
}

// asService returns a command line of the unit, with the unit's user and environment.
func (o *overlayRoot) asService(line string) *exec.Cmd {
	return o.as(o.unitValues("User")[0], slices.Concat(o.unitValues("Environment"), strings.Fields(line))...)
}

func (o *overlayRoot) serve() *harness.Node {
	o.t.Helper()
	n := harness.StartPackaged(o.t, "service", o.asService(o.unitValues("ExecStart")[0]))
	o.awaitReady()
	return n
}

func (o *overlayRoot) stop(n *harness.Node) {
	o.t.Helper()
	o.terminate()
	wantCleanExit(o.t, n)
}

// TestDeployDeb follows the package from installation to purge. It plays the part of
// systemd itself; TestLongSystemd uses the real one.
func TestDeployDeb(t *testing.T) {
	harness.Deployment(t)
	harness.Find(t, "dpkg")
	harness.Find(t, "systemd-analyze")
	r := releaseSnapshot(t)

	// The files are extracted, because minimal systems tell dpkg not to install documentation.
	files := t.TempDir()
	harness.Run(t, "", "dpkg", "--extract", r.deb(), files)
	wantManual(t, files+"/usr/bin/murmurate", files+"/usr/share/doc/murmurate", files+"/usr/share/man")

	o := newOverlayRoot(t, r.deb())
	o.run("dpkg", "--no-triggers", "--install", "/first.deb")
	wantVersion(t, o.as("nobody", "murmurate", "version"), "v"+r.Version)
	if o.as("nobody", "cat", debConfig).Run() == nil {
		t.Error("other users can read the configuration")
	}
	if o.as("murmurate", "test", "-w", debConfig).Run() == nil {
		t.Error("the service can change its configuration")
	}
	if o.has(debWanted) {
		t.Error("the service is enabled before it is configured")
	}
	if out, err := o.command("systemd-analyze", "verify", debUnit).CombinedOutput(); err != nil || strings.Contains(string(out), "murmurate") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
	o.run("systemd-analyze", "security", "--offline=true", "--threshold=20", debUnit) // exposure 2.0 of 10

	o.run("systemctl", "enable", "murmurate")
	o.run("install", "-d", "-o", "murmurate", "-m", o.unitValues("StateDirectoryMode")[0], "/var/lib/"+o.unitValues("StateDirectory")[0])
	n := o.serve()
	wantDefaultLimit(t, func() int { return o.check("default") })
	for line := range strings.Lines(o.run("ss", "--listening", "--numeric", "--tcp", "--udp", "--no-header")) {
		if !strings.HasPrefix(strings.Fields(line)[4], "127.0.0.1:") {
			t.Errorf("the packaged configuration listens beyond loopback: %s", line)
		}
	}

	edited := harness.ReadFile(t, o.path(debConfig)) + planPolicy
	harness.WriteFile(t, o.path(debConfig), edited)
	for _, line := range o.unitValues("ExecReload") {
		harness.StdoutOf(t, o.asService(strings.ReplaceAll(line, "$MAINPID", fmt.Sprint(n.Cmd.Process.Pid))))
	}
	n.Eventually("reload", func() bool { return o.check("plan") == http.StatusOK })
	wantPlanAdmits(t, 29, o.packagedHost)

	o.run("dpkg", "--no-triggers", "--install", "/second.deb")
	if harness.ReadFile(t, o.path(debConfig)) != edited || !o.has(debWanted) {
		t.Error("the upgrade changed the configuration or disabled the service")
	}
	if got := o.run("stat", "--format", "%a %U:%G", "/etc/murmurate", debConfig); got != "750 root:murmurate\n640 root:murmurate" {
		t.Errorf("after the upgrade, the configuration directory and file have %q", got)
	}
	o.stop(n)
	n = o.serve()
	wantPlanAdmits(t, 0, o.packagedHost)
	o.stop(n)

	o.run("dpkg", "--no-triggers", "--remove", "murmurate")
	for name, want := range map[string]bool{"/usr/bin/murmurate": false, debWanted: false, debConfig: true, debData + "/murmurate.wal": true} {
		if o.has(name) != want {
			t.Errorf("after removal, %s exists: %v", name, !want)
		}
	}
	o.run("dpkg", "--no-triggers", "--purge", "murmurate")
	if o.has("/etc/murmurate") || o.has(debData) || o.command("dpkg-statoverride", "--list", "/etc/murmurate*").Run() == nil {
		t.Error("the purge left the configuration, the data or the permission override")
	}
}
