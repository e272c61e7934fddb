package deploy

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// scaledRelease is the release "murmurate", whose workload the test scales as an autoscaler would.
type scaledRelease struct {
	t          *testing.T
	helm       *helmCLI
	api        *kubeAPI
	namespace  string
	persistent bool
}

func (r *scaledRelease) path() string {
	kind := "deployments"
	if r.persistent {
		kind = "statefulsets"
	}
	return "/apis/apps/v1/namespaces/" + r.namespace + "/" + kind + "/murmurate"
}

// apply installs or upgrades the release, and checks the number of pods that it then asks for.
func (r *scaledRelease) apply(replicaCount string, want int) {
	r.t.Helper()
	// No controller runs, so the guard would find no pod ready.
	values := fmt.Sprintf("{persistence: {enabled: %v}, rolloutGuard: none, replicaCount: %s}", r.persistent, replicaCount)
	r.helm.run(values, "upgrade", "--install", "murmurate", chartDir, "--namespace", r.namespace)
	r.want(want)
}

func (r *scaledRelease) want(replicas int) {
	r.t.Helper()
	if got := r.api.do(http.MethodGet, r.path(), nil).at("spec", "replicas").String(); got != fmt.Sprint(replicas) {
		r.t.Fatalf("the workload has %s replicas, want %d", got, replicas)
	}
}

func (r *scaledRelease) scale(replicas int) {
	r.t.Helper()
	scale := r.api.do(http.MethodGet, r.path()+"/scale", nil)
	scale.fields()["spec"] = map[string]any{"replicas": replicas}
	r.api.do(http.MethodPut, r.path()+"/scale", scale.v)
}

func (r *scaledRelease) rollBack() {
	r.t.Helper()
	r.helm.run("", "rollback", "murmurate", "--namespace", r.namespace)
}

func TestDeployHelmReplicas(t *testing.T) {
	harness.Deployment(t)
	home := newHelm(t)
	server := startKubeAPI(t, home)
	scenarios := map[string]func(r *scaledRelease){
		"null-from-the-start": func(r *scaledRelease) {
			r.apply("null", 1)
			r.scale(4)
			r.apply("null", 4)
			r.scale(6)
			r.rollBack()
			r.want(6)
		},
		"switch-to-null": func(r *scaledRelease) {
			r.apply("5", 5)
			r.apply("null", 5)
			r.apply("null", 5)
			r.scale(7)
			r.apply("null", 7)
			r.scale(4)
			r.apply("null", 4)
			r.apply("null", 4)
			if r.helm.major == 4 {
				r.scale(6)
				r.rollBack()
				r.want(6)
			}
		},
		"switch-after-scale": func(r *scaledRelease) {
			r.apply("3", 3)
			r.scale(4)
			r.apply("null", 4)
		},
		"stop-all-pods": func(r *scaledRelease) {
			r.apply("5", 5)
			r.apply("0", 0)
			r.apply("5", 5)
			r.apply("null", 5)
			r.scale(0)
			r.apply("null", 0)
		},
		"pods-without-workload": func(r *scaledRelease) {
			r.apply("null", 1)
			pod := firstPod(r.api.do(http.MethodGet, r.path(), nil))
			for i := range 3 {
				pod.at("metadata").fields()["name"] = fmt.Sprint("murmurate-", i)
				r.api.do(http.MethodPost, kubeCollection(pod), pod.v)
			}
			r.api.do(http.MethodDelete, r.path(), nil)
			r.apply("null", 3)
		},
	}
	for name, play := range scenarios {
		for _, persistent := range []bool{false, true} {
			namespace := fmt.Sprintf("%s-%v", name, persistent)
			eachHelm(t, namespace, func(t *testing.T, helm *helmCLI) {
				helm.kubeconfig = home.kubeconfig
				api := *server
				api.t = t
				r := &scaledRelease{t: t, helm: helm, api: &api, namespace: fmt.Sprint(namespace, "-", helm.major), persistent: persistent}
				api.createNamespace(r.namespace)
				play(r)
			})
		}
	}
}

// TestDeployHelmNullReplicas renders the chart as Argo CD does, without a look at the cluster.
func TestDeployHelmNullReplicas(t *testing.T) {
	harness.UntimedDeployment(t)
	eachHelm(t, "template", func(t *testing.T, helm *helmCLI) {
		for _, values := range []string{"replicaCount: null", "{replicaCount: null, persistence: {enabled: true}}"} {
			objects := helm.render(values)
			if replicas, set := objects.workload().at("spec").fields()["replicas"]; set {
				t.Errorf("%s: replicas is %v, want no such field", values, replicas)
			}
			if budget := objects["PodDisruptionBudget/murmurate"].at("spec", "maxUnavailable").String(); budget != "1" {
				t.Errorf("%s: the budget allows %q evictions, want 1", values, budget)
			}
		}
		if _, err := helm.try("replicaCount: three", "template", chartDir); err == nil || !strings.Contains(err.Error(), "replicaCount") {
			t.Errorf("a word as replicaCount: got %v, want a refusal", err)
		}
	})
}
