package clients

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// guideShell runs the commands of a guide in a temporary directory, with free ports in place
// of those on the page.
type guideShell struct {
	t       *testing.T
	dir     string
	ports   map[string]string
	receipt string      // the last one that a command printed
	output  testkit.Log // of the background programs
}

var (
	guidePort    = regexp.MustCompile(`\b(73[89][012]|808[01]|900[01])\b`)
	guideProgram = regexp.MustCompile(`go run \./examples/\w+`)
	guideFiles   = regexp.MustCompile(` (examples/\w+)`)
	guideStarted = regexp.MustCompile(`(?m)^ready|serving on|Uvicorn running|WEBrick::HTTPServer#start|Development Server .* started`)
	guideReceipt = regexp.MustCompile(`"receipt":"([^"]*)"`)

	// The SDKs must not find a developer's keys or proxy.
	providerSetting = regexp.MustCompile(`(?i)^(openai_|anthropic_|\w+_proxy=)`)
)

func newGuideShell(t *testing.T) *guideShell {
	harness.StartsProcesses(t)
	sh := &guideShell{t: t, dir: t.TempDir(), ports: make(map[string]string)}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the background programs said:\n%s", &sh.output)
		}
	})
	return sh
}

// local replaces the guides' ports in text.
func (sh *guideShell) local(text string) string {
	return guidePort.ReplaceAllStringFunc(text, func(port string) string {
		if sh.ports[port] == "" {
			_, sh.ports[port], _ = net.SplitHostPort(testkit.FreeAddr(sh.t))
		}
		return sh.ports[port]
	})
}

// run returns the output of a command, which must succeed. If the line ends with "&", run
// only waits until the program serves.
func (sh *guideShell) run(line string) string {
	sh.t.Helper()
	out, err := sh.try(line)
	if err != nil {
		sh.t.Fatalf("$ %s\n%s\n%v", line, out, err)
	}
	return out
}

// try is run for a command that may fail.
func (sh *guideShell) try(line string) (string, error) {
	sh.t.Helper()
	line, background := strings.CutSuffix(line, " &")
	line, env := sh.prepare(line)
	command := func(ctx context.Context) *exec.Cmd {
		cmd := exec.CommandContext(ctx, "sh", "-c", "exec env "+line)
		cmd.Dir = sh.dir
		cmd.Env = append(slices.DeleteFunc(os.Environ(), providerSetting.MatchString), env...)
		cmd.WaitDelay = harness.Patience
		return cmd
	}
	if background {
		sh.start(command(sh.t.Context()))
		return "", nil
	}
	ctx, cancel := context.WithTimeout(sh.t.Context(), 2*harness.Patience)
	defer cancel()
	out, err := command(ctx).CombinedOutput()
	if token := guideReceipt.FindSubmatch(out); token != nil {
		sh.receipt = string(token[1])
	}
	return string(out), err
}

func (sh *guideShell) start(cmd *exec.Cmd) {
	sh.t.Helper()
	var own testkit.Log
	cmd.Stdout = io.MultiWriter(&own, &sh.output)
	cmd.Stderr = cmd.Stdout
	testkit.Must(sh.t, cmd.Start())
	sh.t.Cleanup(func() { _ = cmd.Wait() })
	testkit.Eventually(sh.t, cmd.String()+" to serve", func() bool { return guideStarted.MatchString(own.String()) })
}

// prepare provides the programs and files that line needs. It returns the line to run, and
// the environment that replaces the default ports.
func (sh *guideShell) prepare(line string) (string, []string) {
	if dir := guideFiles.FindStringSubmatch(line); dir != nil {
		sh.copyExample(dir[1])
	}
	env := "MURMURATE_SERVER=http://127.0.0.1:7380 PORT=8080 PROVIDER_URL=http://127.0.0.1:9000"
	if strings.HasPrefix(line, "murmurate serve") {
		env = "MURMURATE_HTTP_LISTEN=127.0.0.1:7380 MURMURATE_CLUSTER_GOSSIP=127.0.0.1:0 MURMURATE_CLUSTER_PEER=127.0.0.1:0"
	}
	vars := append(strings.Fields(sh.local(env)), harness.OwnState(sh.t))
	line = strings.ReplaceAll(sh.local(line), "RECEIPT", sh.receipt)
	if args, ok := strings.CutPrefix(line, "go -C examples/llmsdk run ."); ok {
		return goSDKExample(sh.t) + args, vars
	}
	switch name, args, _ := strings.Cut(line, " "); name {
	case "murmurate":
		line = harness.Program(sh.t) + " " + args
	case "node":
		sh.installNodePackages()
		if strings.HasPrefix(args, "examples/llmsdk") {
			sh.linkNodeModules(nodeSDKs(sh.t), "openai", "@anthropic-ai")
		}
	case "python3":
		line = pythonWithSDKs(sh.t) + " " + args
		vars = append(vars, "PYTHONPATH="+sh.abs("../../contrib/python/src"))
	case "php", "rackup":
		harness.Find(sh.t, name)
	case "uvicorn":
		harness.Find(sh.t, name)
		vars = append(vars, "PYTHONPATH="+sh.abs("../../contrib/python/src"))
	}
	return guideProgram.ReplaceAllStringFunc(line, func(run string) string { return harness.Build(sh.t, "examples/"+filepath.Base(run)) }), vars
}

// copyExample copies a directory of the repository once, with local ports.
func (sh *guideShell) copyExample(dir string) {
	target := filepath.Join(sh.dir, dir)
	if _, err := os.Stat(target); err == nil {
		return
	}
	testkit.Must(sh.t, os.MkdirAll(target, 0o700))
	files, err := filepath.Glob("../../" + dir + "/*.*")
	testkit.Must(sh.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		testkit.Must(sh.t, err)
		testkit.Must(sh.t, os.WriteFile(filepath.Join(target, filepath.Base(file)), []byte(sh.local(string(text))), 0o600))
	}
}

var buildNPMPackage = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("npm", "run", "--prefix", "../../contrib/npm", "build").CombinedOutput()
})

func (sh *guideShell) installNodePackages() {
	harness.Find(sh.t, "npm")
	source := sh.abs("../../contrib/npm")
	modules := filepath.Join(sh.dir, "node_modules")
	if _, err := os.Stat(source + "/node_modules"); err != nil {
		harness.NotInstalled(sh.t, "contrib/npm/node_modules (npm ci --prefix contrib/npm)")
	}
	if out, err := buildNPMPackage(); err != nil {
		sh.t.Fatalf("%v\n%s", err, out)
	}
	testkit.Must(sh.t, os.Mkdir(modules, 0o700))
	testkit.Must(sh.t, os.Symlink(source, modules+"/murmurate"))
	sh.linkNodeModules(source+"/node_modules", "express")
}

func (sh *guideShell) linkNodeModules(from string, names ...string) {
	for _, name := range names {
		testkit.Must(sh.t, os.Symlink(filepath.Join(sh.abs(from), name), filepath.Join(sh.dir, "node_modules", name)))
	}
}

func (sh *guideShell) abs(path string) string {
	path, err := filepath.Abs(path)
	testkit.Must(sh.t, err)
	return path
}
