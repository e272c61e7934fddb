package deploy

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// meshPorts has the ports that bypass a sidecar: Istio's inbound and outbound, then Linkerd's.
type meshPorts [4]string

var meshBypassed = meshPorts{"7381,7382", "7381,7382", "7381,7382", "7381,7382"}

func meshPortsOf(workload kubeValue) meshPorts {
	annotations := workload.at("spec", "template", "metadata", "annotations")
	return meshPorts{
		annotations.at("traffic.sidecar.istio.io/excludeInboundPorts").String(),
		annotations.at("traffic.sidecar.istio.io/excludeOutboundPorts").String(),
		annotations.at("config.linkerd.io/skip-inbound-ports").String(),
		annotations.at("config.linkerd.io/skip-outbound-ports").String(),
	}
}

func TestDeployHelmMeshAnnotations(t *testing.T) {
	harness.UntimedDeployment(t)
	helm := newHelm(t)
	const own = `
podAnnotations:
  traffic.sidecar.istio.io/excludeOutboundPorts: "5432, 7382"
  config.linkerd.io/skip-inbound-ports: "9000-9010"`
	for _, c := range []struct {
		values string
		want   meshPorts
	}{
		{"", meshPorts{}}, // helm template cannot tell whether the release is new
		{"meshBypass: always", meshBypassed},
		{"meshBypass: always" + own, meshPorts{"7381,7382", "5432,7382,7381", "9000-9010,7381,7382", "7381,7382"}},
		{"meshBypass: never" + own, meshPorts{"", "5432, 7382", "9000-9010", ""}},
	} {
		if got := meshPortsOf(helm.render(c.values).workload()); got != c.want {
			t.Errorf("%s: got %q, want %q", c.values, got, c.want)
		}
	}
}

// TestDeployHelmMeshUpgrades checks that an upgrade changes what bypasses the mesh only when asked to.
func TestDeployHelmMeshUpgrades(t *testing.T) {
	harness.Deployment(t)
	helm := newHelm(t)
	api := startKubeAPI(t, helm)
	api.createNamespace("shop")
	apply := func(persistent bool, values string, want meshPorts) kubeValue {
		t.Helper()
		values = fmt.Sprintf("persistence: {enabled: %v}\n%s", persistent, values)
		helm.run(values, "upgrade", "--install", "murmurate", chartDir, "--namespace", "shop")
		workload := api.do(http.MethodGet, kubePath(helm.render(values).workload()), nil)
		if got := meshPortsOf(workload); got != want {
			t.Fatalf("%s: got %q, want %q", values, got, want)
		}
		return workload
	}

	for _, persistent := range []bool{false, true} {
		apply(persistent, "", meshBypassed) // an install, and then a change of persistence
		apply(persistent, "", meshBypassed)
		apply(persistent, "meshBypass: never", meshPorts{}) // a release that runs without the ports
		apply(persistent, "", meshPorts{})

		// The two rollouts in docs/guides/kubernetes.md, with an unrelated upgrade between them.
		outbound := meshPorts{"", "", "", "7381,7382"}
		apply(persistent, `podAnnotations: {config.linkerd.io/skip-outbound-ports: "7381,7382"}`, outbound)
		apply(persistent, "", outbound)
		apply(persistent, "meshBypass: always", meshBypassed)
	}

	// The pods can outlive their StatefulSet.
	workload := apply(true, "", meshBypassed)
	pod := firstPod(workload)
	api.do(http.MethodPost, kubeCollection(pod), pod.v)
	api.do(http.MethodDelete, kubePath(workload), nil)
	apply(true, "", meshBypassed)
}
