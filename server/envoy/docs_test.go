//go:build full

package envoy_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	bootstrap "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	cluster "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	route "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ratelimit/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcm "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"go.yaml.in/yaml/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

var (
	yamlBlock = regexp.MustCompile("(?ms)^ *```ya?ml\n(.*?)^ *```")
	// envoyField tells Envoy's configuration from ours and from rule files.
	envoyField = regexp.MustCompile(`typed_config|socket_address|envoy_grpc|rate_limits:|static_resources|load_assignment`)
)

// snippetTypes gives a snippet's type by a top-level key.
var snippetTypes = map[string]proto.Message{
	"static_resources": &bootstrap.Bootstrap{},
	"clusters":         &bootstrap.Bootstrap_StaticResources{},
	"load_assignment":  &cluster.Cluster{},
	"typed_config":     &hcm.HttpFilter{},
	"match":            &route.Route{},
}

// validateSnippet parses Envoy's configuration, and validates every message in it. ValidateAll
// alone does not look into typed_config.
func validateSnippet(text string) error {
	message, err := parseSnippet(text)
	if err != nil {
		return err
	}
	return protorange.Range(message.ProtoReflect(), func(path protopath.Values) error {
		last := path.Index(-1)
		if kind := last.Step.Kind(); kind != protopath.RootStep && kind != protopath.AnyExpandStep {
			return nil
		}
		return last.Value.Message().Interface().(interface{ ValidateAll() error }).ValidateAll()
	})
}

func parseSnippet(text string) (proto.Message, error) {
	var fields map[string]any
	if err := yaml.Unmarshal([]byte(text), &fields); err != nil {
		return nil, err
	}
	var message proto.Message
	for key, kind := range snippetTypes {
		if fields[key] != nil {
			message = proto.Clone(kind)
		}
	}
	if message == nil {
		return nil, errors.New("the snippet has no top-level key from snippetTypes")
	}
	data, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	return message, protojson.Unmarshal(data, message)
}

func yamlBlocks(t *testing.T, page string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range yamlBlock.FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

func TestDocsEnvoySnippetsPassEnvoysValidation(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../docs/*/*envoy*.md")
	if err != nil {
		t.Fatal(err)
	}
	snippets := 0
	for _, page := range pages {
		for i, block := range yamlBlocks(t, page) {
			if !envoyField.MatchString(block) {
				continue
			}
			snippets++
			if err := validateSnippet(block); err != nil {
				t.Errorf("%s, YAML block %d: %v", page, i+1, err)
			}
		}
	}
	if snippets < 4 {
		t.Errorf("found only %d snippets", snippets)
	}
}

// Envoy fails a call beyond a circuit breaker, and both recipes then admit the request uncounted.
func TestDocsEnvoyRecipesRaiseTheCircuitBreakers(t *testing.T) {
	t.Parallel()
	const unreachable = 1_000_000_000
	for _, page := range []string{"reference/envoy.md", "guides/gateways.md"} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			thresholds := murmurateCluster(t, "../../docs/"+page).GetCircuitBreakers().GetThresholds()
			// The filters call with the default priority, which is the zero value.
			if len(thresholds) != 1 || thresholds[0].GetPriority() != 0 {
				t.Fatalf("got the thresholds %v, want one for the default priority", thresholds)
			}
			got := thresholds[0]
			if min(got.GetMaxConnections().GetValue(), got.GetMaxPendingRequests().GetValue(), got.GetMaxRequests().GetValue()) < unreachable {
				t.Errorf("a flood can reach one of %v", got)
			}
		})
	}
}

// murmurateCluster returns the first cluster named murmurate on a page, which must be valid.
func murmurateCluster(t *testing.T, page string) *cluster.Cluster {
	t.Helper()
	for _, block := range yamlBlocks(t, page) {
		if !strings.Contains(block, "clusters:") {
			continue
		}
		testkit.Must(t, validateSnippet(block))
		var clusters []*cluster.Cluster
		switch message := testkit.Value(parseSnippet(block)).(type) {
		case *bootstrap.Bootstrap:
			clusters = message.GetStaticResources().GetClusters()
		case *bootstrap.Bootstrap_StaticResources:
			clusters = message.GetClusters()
		}
		for _, c := range clusters {
			if c.GetName() == "murmurate" {
				return c
			}
		}
	}
	t.Fatal("the page defines no cluster named murmurate")
	return nil
}

func TestDocsValidationReachesNestedTypedConfig(t *testing.T) {
	t.Parallel()
	blocks := yamlBlocks(t, "../../docs/reference/envoy.md")
	if _, err := compile(rules.Options{}, blocks[0]); err != nil {
		t.Errorf("the page's rule file: %v", err)
	}
	for broken, want := range map[string]string{`domain: ""`: "RateLimit.Domain", "domian: edge": "unknown field"} {
		if err := validateSnippet(strings.Replace(blocks[1], "domain: edge", broken, 1)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %s: got %v, want %s", broken, err, want)
		}
	}
}
