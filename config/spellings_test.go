package config

import (
	"encoding/binary"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"
	"unicode/utf16"
)

const cleanFile = `cluster: {standby: false, join: [n2], evict_after: 48h}
http: {headers: [x]}
log: {level: warn}
policies:
- name: api
  match: {method: [GET]}
  key: [query:ID | ip]
  cost: 1
  on_cut: conserve
  limits: [{algorithm: token_bucket, rate: 5/15m, burst: 1000}]
`

func inUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestSpellingsLoadLikeTheCleanFile(t *testing.T) {
	t.Parallel()
	want := mustLoad(t, Source{File: write(t, "c.yaml", cleanFile)})
	schema := compiled(t)
	for name, text := range map[string]string{
		"dashes.yaml": "---\n" + cleanFile + "---\n",
		"loose.yaml": `x-base: &base {algorithm: Token_Bucket, rate: 5/15m, burst: 1}
cluster: {standby: False, token_leases: yes, join: n2, evict_after: 2 days, label: ~}
http: {headers: X, ipv4_prefix: "32"}
log: {level: WARN}
policies:
  name: api
  match: {method: get}
  key: "Query: ID | IP"
  cost: 1.0
  on_cut: Conserve
  limits: {<<: *base, burst: 1K}
`,
		"c.json": `{"$schema": "config.schema.json", "cluster": {"standby": false, "join": "n2", "evict_after": "2d"},
"http": {"headers": ["x"]}, "log": {"level": "warn"},
"policies": [{"name": "api", "match": {"method": "GET"}, "key": "query:ID | ip", "cost": 1.000, "on_cut": "conserve",
"limits": [{"algorithm": "token_bucket", "rate": "5\/15m", "burst": 1E+3}]}]}`,
		"c.toml": `cluster = {standby = false, join = ["n2"], evict_after = "48h"}
http.headers = ["x"]
[log]
level = "warn"
[[policies]]
name = "api"
match.method = ["GET"]
key = ["query:ID | ip"]
cost = 1
on_cut = "conserve"
[[policies.limits]]
algorithm = "token_bucket"
rate = "5/15m"
burst = 1_000
`,
	} {
		for i, encoded := range []string{text, "\ufeff" + text, inUTF16(text, binary.LittleEndian), inUTF16(text, binary.BigEndian)} {
			if got, err := Load(Source{File: write(t, name, encoded)}); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s, encoding %d: %v\n got %+v\nwant %+v", name, i, err, got, want)
			}
		}
		if filepath.Ext(name) == ".yaml" {
			if err := judge(t, schema, []byte(text)); err != nil {
				t.Errorf("the schema rejects %s: %v", name, err)
			}
		}
	}
}

func TestRateSpellingsLoadAndFitTheSchema(t *testing.T) {
	t.Parallel()
	schema := compiled(t)
	for _, rate := range []string{"5/15min", "100/sec", "100 per minute", "10r/s", "10r/m", "1K/day", "5 RPS", "1.5k requests / 1 Month", "1_000 every 2 weeks"} {
		text := "policies: [{name: a, limits: [{algorithm: fixed_window, rate: " + rate + "}]}]"
		mustLoad(t, Source{File: write(t, "c.yaml", text)})
		if err := judge(t, schema, []byte(text)); err != nil {
			t.Errorf("the schema rejects %s: %v", rate, err)
		}
	}
}

func TestSpellingsInTheEnvironment(t *testing.T) {
	t.Parallel()
	c := mustLoad(t, Source{Env: []string{
		"MURMURATE_LOG_LEVEL=DEBUG\r", "MURMURATE_CLUSTER_INSECURE=1", "MURMURATE_HTTP_HEADERS=IETF, X", "MURMURATE_CLUSTER_EVICT_AFTER=15min",
		"MURMURATE_HTTP_AUTH_TOKENS_FILE=" + write(t, "tokens", inUTF16("0123456789abcdef\r\n", binary.LittleEndian)),
	}})
	if c.Log.Level != "debug" || !c.Cluster.Insecure || !slices.Equal(c.HTTP.Headers, []string{"ietf", "x"}) ||
		c.Cluster.EvictAfter != 15*time.Minute || c.HTTP.AuthTokens[0] != "0123456789abcdef" {
		t.Errorf("got %+v", c)
	}
}

func TestTOMLInPoliciesDir(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{
		"a.toml":         "name = 'a'\n[limits]\nalgorithm = 'sliding_log'\nrate = '5/s'\n",
		"pyproject.toml": "[project]\nname = 'other'\n",
	})
	c := mustLoad(t, Source{Env: []string{"MURMURATE_POLICIES_DIR=" + dir}})
	if w := c.Warnings(); len(c.Policies) != 1 || c.Policies[0].Name != "a" || len(w) != 1 || filepath.Base(w[0].File) != "pyproject.toml" {
		t.Errorf("policies %+v, warnings %v", c.Policies, w)
	}
}

func TestLimitsShareTheirTimeZone(t *testing.T) {
	t.Parallel()
	const limits = "limits: [{algorithm: fixed_window, rate: 5/day, timezone: Asia/Tokyo}]"
	set, err := mustLoad(t, Source{File: write(t, "c.yaml", "policies: [{name: a, "+limits+"}, {name: b, "+limits+"}]")}).PolicySet()
	if err != nil {
		t.Fatal(err)
	}
	if a, b := set.Policies()[0].Limits[0].Zone, set.Policies()[1].Limits[0].Zone; a != b || b.String() != "Asia/Tokyo" {
		t.Errorf("zones %v (%[1]p) and %v (%[2]p)", a, b)
	}
}
