package deploy

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// startPeriod is what a supervisor must allow a node to start and to wait 45 s for its cluster.
const startPeriod = time.Minute

func TestDeployHelmSeeds(t *testing.T) {
	harness.UntimedDeployment(t)
	objects := newHelm(t).render("service: {type: LoadBalancer, annotations: {a: b}}\nsecret: {requireCheckToken: true}")
	join := objects.podTemplate().at("spec", "containers", "0", "env").named("MURMURATE_CLUSTER_JOIN").at("value").String()
	if want := "murmurate-peers.shop.svc:7381,murmurate-seed.shop.svc:7381"; join != want {
		t.Errorf("the pods join %s, want %s", join, want)
	}
	peers := objects["Service/murmurate-peers"].at("spec")
	seed := objects["Service/murmurate-seed"].at("spec")
	if seed.at("selector").String() != peers.at("selector").String() || seed.at("publishNotReadyAddresses").v != true {
		t.Errorf("the seed does not lead to every pod: %v", seed)
	}
	if seed.at("clusterIP").v != nil || seed.at("type").v != nil {
		t.Errorf("the seed needs an address of its own, inside the cluster only: %v", seed)
	}
}

// TestDeployHelmLetsPodsWait checks that Kubernetes neither restarts a pod that waits for its
// cluster, nor holds back the pods that it waits for.
func TestDeployHelmLetsPodsWait(t *testing.T) {
	harness.UntimedDeployment(t)
	objects := newHelm(t).render("persistence: {enabled: true}")
	if policy := objects.workload().at("spec", "podManagementPolicy").String(); policy != "Parallel" {
		t.Errorf("the pods start %s, want Parallel", policy)
	}
	container := objects.podTemplate().at("spec", "containers", "0")
	for _, probe := range []string{"startupProbe", "livenessProbe"} {
		if path := container.at(probe, "httpGet", "path").String(); path != "/livez" {
			t.Errorf("the %s asks %s, want /livez", probe, path)
		}
	}
	period := testkit.Value(strconv.Atoi(container.at("startupProbe", "periodSeconds").String()))
	failures := testkit.Value(strconv.Atoi(container.at("startupProbe", "failureThreshold").String()))
	if allowed := time.Duration(period*failures) * time.Second; allowed < startPeriod {
		t.Errorf("the startup probe allows %v, want at least %v", allowed, startPeriod)
	}
}

// TestDeployHelmTestPod checks that the pod of helm test is not taken for a node, and gets no
// more of the secrets than it needs.
func TestDeployHelmTestPod(t *testing.T) {
	harness.UntimedDeployment(t)
	objects := newHelm(t).render("{replicaCount: 5, tls: {existingSecret: certificate}}")
	pod := objects["Pod/murmurate-test"]
	for name, value := range objects["Service/murmurate"].at("spec", "selector").fields() {
		if pod.at("metadata", "labels", name).v == value {
			t.Errorf("the pod has the nodes' label %s", name)
		}
	}
	container := pod.at("spec", "containers", "0")
	if got, want := container.at("image").v, objects.podTemplate().at("spec", "containers", "0", "image").v; got != want {
		t.Errorf("the image is %v, want %v", got, want)
	}
	for _, want := range []string{"--server=https://murmurate-peers.shop.svc:7380", "--min-nodes=5", "--cert-file="} {
		if args := container.at("args").String(); !strings.Contains(args, want) {
			t.Errorf("the arguments %s lack %s", args, want)
		}
	}
	for volume, key := range map[string]string{"secret": "admin-token", "tls": "tls.crt"} {
		items := pod.at("spec", "volumes").named(volume).at("secret", "items").list()
		if len(items) != 1 || items[0].at("key").v != key {
			t.Errorf("the volume %s has %v, want only %s", volume, items, key)
		}
	}
}
