package config

import (
	"reflect"
	"slices"

	"github.com/go-viper/mapstructure/v2"
	"github.com/spf13/viper"

	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/internal/resources"
)

// Source is where a configuration comes from. The zero value gives the
// defaults.
type Source struct {
	// File is the path of the configuration file, in YAML, JSON or TOML.
	// Empty: none.
	File string
	// Env is the environment, as from os.Environ. MURMURATE_HTTP_LISTEN sets http.listen.
	// List elements are separated by commas. A secret can also be read from the file that
	// its _FILE variable names, such as MURMURATE_CLUSTER_SECRET_FILE. A misspelled variable is an error.
	// Any other unknown MURMURATE_ variable causes a warning, unless Kubernetes added it for a Service.
	Env []string
	// Flags are the values of the flags that were given, by the path of
	// their setting, such as "cluster.join".
	Flags map[string]any
	// ExpandEnv replaces ${VAR} and ${VAR:-default} by variables of Env in the
	// values of File and of the files in policies_dir. $${ is a literal ${.
	ExpandEnv bool
	// NoListen says that the program does not open http.listen and http.admin_listen, so that
	// an address beyond loopback there needs no check token.
	NoListen bool
}

// Load reads and validates a configuration. Flags take precedence over the environment,
// which takes precedence over the file and the defaults. The error is a [*Faults].
func Load(s Source) (*Config, error) {
	return NewWatch(s).Load()
}

const maxKeysPath = "limiter.max_keys"

// load decodes d, applies the environment and the flags, and validates the result. It
// reads all other files through f.
func load(d *document, s Source, f *files) (*Config, error) {
	d.noListen = s.NoListen
	d.decodeFile(newExpander(s))
	env, envFaults := readEnv(d.env.vars, f)
	flags, flagFaults := readFlags(d.takeIssuers(s.Flags))
	set := slices.Concat(env, flags)
	o := origins(d, set)
	for _, a := range set {
		delete(d.explicit, a.path)
	}
	var faults []Fault
	if dir := d.policiesDir(set); dir != "" {
		if err := d.readPoliciesDir(dir, f); err != nil {
			faults = append(faults, o.fault(problem{path: policiesDirPath, detail: err.Error()}))
		}
	}
	d.pruneOverrides()
	faults = slices.Concat(faults, d.faults, envFaults, flagFaults)
	c, err := merge(d.config, set)
	if err != nil { // the values are already typed, so this is a bug in the schema
		return nil, &Faults{List: append(faults, Fault{File: d.file, Detail: err.Error()})}
	}
	given := func(path string) bool {
		return d.written(path) || slices.ContainsFunc(set, func(a assignment) bool { return a.path == path })
	}
	addressGiven := given("cluster.gossip") || given("cluster.peer")
	if !addressGiven && membership.ListensOnNetwork(c.Cluster.Join, c.Cluster.Secret) {
		c.Cluster.Gossip = membership.NetworkGossip
		c.Cluster.Peer = membership.NetworkPeer
	}
	if c.Node.DataDir != "" && !given(maxKeysPath) {
		c.Limiter.MaxKeys = resources.NodeMemory().DefaultMaxKeys(true)
	}
	misspelled, unknown := unknownVariables(d.env.vars, d.env.used)
	var problems, warnings []problem
	switch {
	case d.broken:
	case d.forOutline:
		problems = c.validatePolicies(o)
	default:
		faults = slices.Concat(faults, misspelled, emptyTokens(d.env, c))
		problems, warnings = c.validate(o, f)
	}
	if len(problems) > maxFaults {
		problems = append(problems[:maxFaults], problem{path: problems[maxFaults-1].path, detail: restNotChecked})
	}
	for _, p := range problems {
		faults = append(faults, o.fault(p))
	}
	if len(faults) > 0 {
		d.sort(faults)
		nameNoBreakSpaces(faults)
		return nil, &Faults{List: faults}
	}
	d.dropIgnored(c)
	c.complete()
	d.settings = c.outlineSettings(o.outlineOrigin) // with paths as written, which a copy of the file has too
	c.resolveDomainsDir(o)
	for i := range c.validities {
		c.validities[i].place = o.locate(c.validities[i].path)
	}
	c.warnings = slices.Concat(d.warnings, unknown)
	for _, w := range warnings {
		if !d.ignored[entryOf(w.path)] {
			c.warnings = append(c.warnings, o.warning(w))
		}
	}
	d.sort(c.warnings)
	return c, nil
}

// merge applies the assignments, in order, to the settings of file. The policies, named tokens
// and issuers bypass viper: only files set them, and they can be very large.
func merge(file *Config, set []assignment) (*Config, error) {
	v := viper.New()
	base := reflect.ValueOf(file).Elem()
	for _, s := range settings() {
		v.SetDefault(s.path, base.FieldByIndex(s.index).Interface())
	}
	for _, a := range set {
		if a.value != nil {
			v.Set(a.path, a.value)
		}
	}
	c := &Config{Policies: file.Policies}
	c.HTTP.Tokens = file.HTTP.Tokens
	c.HTTP.JWT.Issuers = file.HTTP.JWT.Issuers
	err := v.UnmarshalExact(c, func(dc *mapstructure.DecoderConfig) {
		dc.TagName = "yaml"
		dc.WeaklyTypedInput = false
		dc.DecodeHook = nil
	})
	if len(c.Redis.SingleOwner()) == 0 {
		c.Redis.SingleOwnerDatabases = nil // so that it equals the default
	}
	return c, err
}
