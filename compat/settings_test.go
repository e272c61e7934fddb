package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const environment = `NODE_NAME=n7 NODE_DATA_DIR=data
HTTP_LISTEN=:8080 HTTP_ADMIN_LISTEN=127.0.0.1:8081 HTTP_HEADERS=x,ietf12 HTTP_RETRY_AFTER=date
HTTP_TRUSTED_PROXIES=10.0.0.0/8,::1 HTTP_CLIENT_IP_HEADER=forwarded HTTP_IPV4_PREFIX=24 HTTP_IPV6_PREFIX=48
HTTP_AUTH_TOKENS=0123456789abcdef CLUSTER_IDENTITY_KEY=fedcba9876543210
CLUSTER_GOSSIP=127.0.0.1:7481 CLUSTER_PEER=127.0.0.1:7482 CLUSTER_ADVERTISE=127.0.0.1 CLUSTER_JOIN=127.0.0.2:7481
CLUSTER_LABEL=blue CLUSTER_ROLE=client CLUSTER_INSECURE=true CLUSTER_DEADLINE=2s CLUSTER_EVICT_AFTER=1h
CLUSTER_STANDBY=false CLUSTER_TOKEN_LEASES=false CLUSTER_DENIED_CACHE=false
LIMITER_MAX_KEYS=5k LOG_LEVEL=warn LOG_FORMAT=json`

func TestSettings(t *testing.T) {
	t.Parallel()
	f := facts{}
	text, _ := run(t, nil, "config", "schema")
	schema := parseJSON(t, text)
	f.addSchema("schema: ", schema, schema)

	addLoaded := func(source string, env []string, args ...string) {
		// Some defaults follow the memory limit, which must not be that of the test machine.
		text, _ := run(t, append(env, "GOMEMLIMIT=off"), append([]string{"config", "print", "-o", "json"}, args...)...)
		walk("", parseJSON(t, text), func(path string, value any) { f.addf("%s: %s = %#v", source, path, value) })
	}
	addLoaded("defaults", nil)
	addLoaded("settings.yaml", nil, "--config", "testdata/settings.yaml")
	addLoaded("policies.yaml", nil, "--config", "testdata/policies.yaml")

	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("a secret from a file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := []string{"MURMURATE_CLUSTER_SECRET_FILE=" + secret}
	for variable := range strings.FieldsSeq(environment) {
		env = append(env, "MURMURATE_"+variable)
	}
	addLoaded("environment", env)
	f.compare(t, "settings.txt")
}
