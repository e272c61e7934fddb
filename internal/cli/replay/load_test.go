package replay

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config"
)

const production = `
node: {data_dir: /absent/data}
http:
  listen: 0.0.0.0:7380
  trusted_proxies: [10.0.0.0/8]
  ipv6_prefix: 56
  auth_tokens: ["${ADMIN_TOKEN}"]
  tls: {cert: /absent/cert.pem, key: /absent/key.pem}
  jwt: {jwks_file: /absent/keys.json, issuer: example}
cluster:
  gossip: 0.0.0.0:7381
  peer: 0.0.0.0:7382
  advertise: ${POD_IP}
  secret: ${CLUSTER_SECRET}
  deadline: ${DEADLINE}
  tls: {cert: /absent/cert.pem, key: /absent/key.pem, ca: /absent/ca.pem}
policies:
  - {name: plan, key: [jwt:sub], limits: [{algorithm: quota, rate: "${RATE}"}]}
`

func TestLoadNeedsNoSecrets(t *testing.T) {
	t.Parallel()
	source := config.Source{File: writeConfig(t, production), ExpandEnv: true, Env: []string{"RATE=5/month", "MURMURATE_CLUSTER_IDENTITY_KEY_FILE=/absent"}}
	cfg, warnings, err := Load(source)
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	equal(t, "settings", []any{cfg.HTTP.TrustedProxies, cfg.HTTP.IPv6Prefix, cfg.Policies[0].Limits[0].Rate}, []any{[]string{"10.0.0.0/8"}, 56, "5/month"})

	source.Env = nil
	if _, _, err := Load(source); err == nil || !strings.Contains(err.Error(), "RATE is not set") || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("without the rate: %v", err)
	}
}

func TestLoadReportsWhatMatters(t *testing.T) {
	t.Parallel()
	for yaml, want := range map[string]string{
		"http: {trusted_proxies: [nonsense]}": "http.trusted_proxies[0]",
		"http: {trusted_proxys: []}":          "trusted_proxys",
		"polices: []":                         "polices",
		"policies: [{name: p}]":               "policies[0].limits",
		"policies: [":                         "murmurate.yaml:",
	} {
		if _, _, err := Load(config.Source{File: writeConfig(t, yaml)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error about %s", yaml, err, want)
		}
	}
}
