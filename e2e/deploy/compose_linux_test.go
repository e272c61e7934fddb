package deploy

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// composeProject is the output of docker compose config.
type composeProject struct {
	Secrets  map[string]struct{ File string }
	Services map[string]struct {
		Command     []string
		Environment map[string]string
		Healthcheck struct {
			Test        []string
			StartPeriod string `json:"start_period"`
		}
		ReadOnly bool `json:"read_only"`
		Secrets  []struct{ Source, Target string }
		Volumes  []struct{ Type, Source, Target string }
		Networks map[string]struct {
			IP string `json:"ipv4_address"`
		}
	}
}

// TestDeployCompose runs the image with each service's command, environment, mounts
// and address. Buildah and network namespaces stand in for the Docker engine.
func TestDeployCompose(t *testing.T) {
	harness.Deployment(t)
	dir := t.TempDir()
	harness.Run(t, "", "cp", "-R", "../../deploy/compose/compose.yaml", "../../deploy/compose/config", dir)
	var project composeProject
	resolved := harness.StdoutOf(t, exec.Command(harness.Find(t, "docker-compose"), "--project-directory", dir, "config", "--format", "json"))
	if err := json.Unmarshal([]byte(resolved), &project); err != nil || len(project.Services) != 3 {
		t.Fatalf("want three services: %v\n%s", err, resolved)
	}
	if err := os.Mkdir(filepath.Join(dir, "secrets"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, secret := range project.Secrets {
		harness.WriteFile(t, secret.File, rand.Text()+"\n")
	}
	config := filepath.Join(dir, "config", "murmurate.yaml")
	harness.WriteFile(t, config, harness.ReadFile(t, config)+planPolicy)

	image := buildTestImage(t)
	hosts := newPackagedHosts(t, 3)
	var containers []*testContainer
	var commands, healthchecks [][]string
	for _, service := range project.Services {
		if period, _ := time.ParseDuration(service.Healthcheck.StartPeriod); period < startPeriod {
			t.Errorf("the start period is %v, want at least %v", period, startPeriod)
		}
		host := hosts[len(containers)]
		host.ip = service.Networks["default"].IP
		harness.Run(t, "", "ip", "-n", host.namespace, "address", "add", host.ip+"/24", "dev", "eth0")
		flags := []string{"--cap-drop", "ALL"}
		for name, value := range service.Environment {
			flags = append(flags, "--env", name+"="+value)
		}
		for _, secret := range service.Secrets {
			flags = append(flags, "--volume", project.Secrets[secret.Source].File+":"+secret.Target+":ro")
		}
		for _, v := range service.Volumes {
			source := v.Source
			mode := "ro"
			if v.Type == "volume" { // Docker gives a new volume the owner of the image's directory
				source = filepath.Join(dir, v.Source)
				mode = "rw"
				harness.Run(t, "", "install", "-d", "-o", "65532", "-g", "65532", source)
			}
			flags = append(flags, "--volume", source+":"+v.Target+":"+mode)
		}
		if !service.ReadOnly {
			t.Error("a service has a writable root")
		}
		c := newTestContainer(t, host.command, flags...)
		// Buildah chooses at random between a mount and the image's own volume at the same path.
		for _, v := range service.Volumes {
			if v.Type == "volume" {
				harness.Run(t, "", "buildah", "config", "--volume", v.Target+"-", c.name)
			}
		}
		containers = append(containers, c)
		commands = append(commands, slices.Concat(image.Entrypoint, service.Command))
		healthchecks = append(healthchecks, service.Healthcheck.Test[1:])
	}

	up := func() (nodes []*harness.Node) {
		for i, c := range containers {
			nodes = append(nodes, harness.StartPackaged(t, hosts[i].ip, c.command(commands[i]...)))
		}
		for _, host := range hosts {
			host.awaitReady()
		}
		return nodes
	}
	nodes := up()
	for i, host := range hosts {
		harness.StdoutOf(t, containers[i].command(healthchecks[i]...))
		nodes[i].Eventually("see three active members", func() bool {
			return strings.Count(harness.StdoutOf(t, containers[i].command("/murmurate", "members")), " active ") == 3
		})
		if status := host.check("default"); status != http.StatusUnauthorized {
			t.Errorf("a check without a token got %d", status)
		}
		host.token = strings.TrimSpace(harness.ReadFile(t, project.Secrets["check-token"].File))
	}
	wantPlanAdmits(t, 30, hosts...)

	// As in docker compose down and up, all nodes stop at once and keep their volumes.
	for _, host := range hosts {
		host.terminate()
	}
	wantCleanExit(t, nodes...)
	up()
	testkit.Eventually(t, "the quota to be served again", func() bool { return hosts[0].check("plan") != http.StatusServiceUnavailable })
	wantPlanAdmits(t, 0, hosts...)
}
