package deploy

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// statefulRelease is the release "murmurate" under the real StatefulSet controller. The test
// plays the kubelet, by setting the pods' status.
type statefulRelease struct {
	t         *testing.T
	helm      *helmCLI
	api       *kubeAPI
	namespace string
	values    string
}

// startStatefulSetController runs that controller alone, under its usual user name.
func startStatefulSetController(t *testing.T, helm *helmCLI) {
	t.Helper()
	config, err := os.ReadFile(helm.kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	const user = "user: {as: 'system:serviceaccount:kube-system:statefulset-controller', as-groups: ['system:masters'], "
	file := helm.kubeconfig + "-controller"
	if err := os.WriteFile(file, []byte(strings.Replace(string(config), "user: {", user, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	serveKube(t, "kube-controller-manager", "--kubeconfig", file, "--secure-port", "0", "--leader-elect=false", "--controllers", "statefulset")
}

func (r *statefulRelease) try(command string, flags ...string) error {
	_, err := r.helm.try(r.values, append([]string{command, "murmurate", chartDir, "--namespace", r.namespace}, flags...)...)
	return err
}

func (r *statefulRelease) must(command string, flags ...string) {
	r.t.Helper()
	if err := r.try(command, flags...); err != nil {
		r.t.Fatal(err)
	}
}

func (r *statefulRelease) podPath(ordinal int) string {
	return fmt.Sprintf("/api/v1/namespaces/%s/pods/murmurate-%d", r.namespace, ordinal)
}

// await waits until the pods have these image tags, with "-" for a missing pod.
func (r *statefulRelease) await(want string) {
	r.t.Helper()
	testkit.Eventually(r.t, "the pods to have the versions "+want, func() bool { return r.versions() == want })
}

func (r *statefulRelease) versions() string {
	tags := []string{"-", "-", "-"}
	for i := range tags {
		if pod, err := r.api.try(http.MethodGet, r.podPath(i), nil); err == nil {
			_, tags[i], _ = strings.Cut(pod.at("spec", "containers", "0", "image").String(), ":")
		}
	}
	return strings.Join(tags, " ")
}

// setReady dates the change back, so that minReadySeconds have passed.
func (r *statefulRelease) setReady(status string, ordinals ...int) {
	r.t.Helper()
	for _, i := range ordinals {
		pod := r.api.do(http.MethodGet, r.podPath(i), nil)
		pod.fields()["status"] = map[string]any{"phase": "Running", "conditions": []any{
			map[string]any{"type": "Ready", "status": status, "lastTransitionTime": time.Now().Add(-time.Hour)},
		}}
		r.api.do(http.MethodPut, r.podPath(i)+"/status", pod.v)
	}
}

// awaitReady waits until the controller has counted the ready pods.
func (r *statefulRelease) awaitReady(want int) {
	r.t.Helper()
	testkit.Eventually(r.t, fmt.Sprint(want, " ready pods"), func() bool {
		set := r.api.do(http.MethodGet, "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/murmurate", nil)
		return set.at("status", "readyReplicas").String() == fmt.Sprint(want)
	})
}

// refusals counts the events that report a refused deletion of a pod.
func (r *statefulRelease) refusals(ordinal int) (n int) {
	for _, event := range r.api.do(http.MethodGet, "/api/v1/namespaces/"+r.namespace+"/events", nil).at("items").list() {
		message := event.at("message").String()
		if strings.Contains(message, fmt.Sprintf("Pod murmurate-%d", ordinal)) && strings.Contains(message, "another pod is not ready") {
			n++
		}
	}
	return n
}

func TestDeployHelmRolloutGuard(t *testing.T) {
	harness.Deployment(t)
	helm := newHelm(t)
	api := startKubeAPI(t, helm)
	startStatefulSetController(t, helm)
	api.createNamespace("shop")
	r := &statefulRelease{t: t, helm: helm, api: api, namespace: "shop", values: "persistence: {enabled: true}"}

	r.must("install", "--set", "image.tag=v1")
	r.await("v1 v1 v1") // no pod waits for another to start
	r.setReady("True", 1, 2)
	r.awaitReady(2)
	if err := r.try("upgrade", "--set", "image.tag=v2"); err == nil || !strings.Contains(err.Error(), "murmurate-0 is not ready") {
		t.Fatalf("an upgrade while the first pod is down: got %v, and the pods %s", err, r.versions())
	}
	if err := r.try("upgrade", "--set", "image.tag=v2,replicaCount=null"); err == nil || !strings.Contains(err.Error(), "murmurate-0 is not ready") {
		t.Fatalf("the same upgrade without a replicaCount: got %v, and the pods %s", err, r.versions())
	}
	r.must("upgrade", "--set", "image.tag=v1,config.log.level=debug") // replaces no pod

	// A version that does not start stops at the last pod, and can be replaced.
	r.setReady("True", 0)
	r.awaitReady(3)
	r.must("upgrade", "--set", "image.tag=bad")
	r.await("v1 v1 bad")
	r.awaitReady(2)
	r.must("upgrade", "--set", "image.tag=v2")
	r.await("v1 v1 v2")

	// With the admission policy, a pod that fails during a rollout holds it too.
	r.values = "{persistence: {enabled: true}, rolloutGuard: admissionPolicy}"
	r.must("upgrade", "--set", "image.tag=v2")
	testkit.Eventually(t, "the policy to be in force", func() bool {
		request, _ := http.NewRequest(http.MethodDelete, api.url+r.podPath(1)+"?dryRun=All", nil)
		request.Header = http.Header{
			"Authorization":    {"Bearer " + api.token},
			"Impersonate-User": {"system:serviceaccount:kube-system:statefulset-controller"}, "Impersonate-Group": {"system:masters"},
		}
		response, err := api.client.Do(request)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusUnprocessableEntity
	})
	r.setReady("False", 0)
	r.awaitReady(1)
	r.setReady("True", 2)
	testkit.Eventually(t, "the controller to be refused", func() bool { return r.refusals(1) > 0 })
	r.await("v1 v1 v2")
	api.do(http.MethodDelete, r.podPath(0), nil)
	r.await("v2 v1 v2")
	r.setReady("True", 0)
	r.await("v2 v2 v2")

	// Scaling to 0 and back starts all pods at once.
	r.must("upgrade", "--set", "image.tag=v2,replicaCount=0")
	r.await("- - -")
	r.values = "persistence: {enabled: true}"
	r.must("upgrade", "--set", "image.tag=v2")
	r.await("v2 v2 v2")

	r.setReady("True", 1, 2)
	r.awaitReady(2)
	r.must("upgrade", "--set", "image.tag=v3,rolloutGuard=none")
	r.await("v2 v2 v3")
}
