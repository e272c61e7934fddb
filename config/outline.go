package config

import (
	"fmt"
	"reflect"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/identitykey"
)

// Outline reads what `murmurate config diff` sends to a node, and returns it with the warnings about
// how the files are written. The node's environment, flags and certificates may be missing here, so
// Outline checks only the syntax and the policies. The error is a [*Faults].
func Outline(s Source) (diff.Outline, []Fault, error) {
	w := NewWatch(s)
	w.forOutline = true
	c, err := w.Load()
	if err != nil {
		return diff.Outline{}, nil, err
	}
	set, err := c.withDataDir().PolicySet()
	if err != nil {
		return diff.Outline{}, nil, err
	}
	return diff.NewOutline(w.settings, set), c.warnings, nil
}

// Settings returns the settings of the last valid configuration, for a comparison with an [Outline].
func (w *Watch) Settings() []diff.Setting { return w.settings }

// withDataDir returns a copy of c that may have durable limits.
func (c *Config) withDataDir() *Config {
	other := *c
	other.Node.DataDir = "given to the node"
	return &other
}

// validatePolicies is the part of validate that needs nothing from the node's machine.
func (c *Config) validatePolicies(o *origin) []problem {
	v := &validator{Config: c.withDataDir(), origin: o}
	v.policySet()
	return v.problems
}

// outlineSettings returns the settings outside the policies, in the order of the file.
func (c *Config) outlineSettings(originOf func(path string) diff.Origin) (list []diff.Setting) {
	fields := reflect.ValueOf(c).Elem()
	add := func(path string, value any, shown bool) {
		s := diff.Setting{
			Path: path, Origin: originOf(path), Identity: c.identityFrom(path),
			Live: reloadable(path), LiveWith: certificateOf(path),
		}
		if shown {
			s.Value = fmt.Sprint(value)
		} else {
			s.Value = diff.Hash(value)
			s.Hidden = true
		}
		list = append(list, s)
	}
	for _, s := range settings() {
		add(s.path, fields.FieldByIndex(s.index).Interface(), s.isShown())
	}
	add(tokensPath, withoutFileContents(c.HTTP.Tokens), false) // an Outline does not read their files
	add(issuersPath, c.HTTP.JWT.Issuers, false)
	list[len(list)-1].Issuers = outlineIssuers(c.HTTP.JWT.Issuers)
	return append(list, diff.Webhooks(c.webhookHashes()))
}

// webhookHashes returns a hash of each policy's own webhook, by the policy's name.
func (c *Config) webhookHashes() map[string]string {
	hashes := make(map[string]string)
	for i := range c.Policies {
		if p := &c.Policies[i]; p.Webhook != (Webhook{}) {
			hashes[p.Name] = diff.Hash(p.Webhook)
		}
	}
	return hashes
}

func outlineIssuers(issuers []JWTIssuer) (list []diff.Issuer) {
	hash := diff.Hash
	for _, i := range issuers {
		list = append(list, diff.Issuer{
			Name: hash(i.Issuer), Secret: hash(i.Secret), PublicKey: hash(i.PublicKey), JWKSFile: hash(i.JWKSFile),
			JWKSURL: hash(i.JWKSURL), Audience: hash(i.Audience), Qualifies: !i.SharedSubjects,
		})
	}
	return list
}

// isShown reports whether a comparison may print the value of s. Free text is never printed: a URL
// can have a password, and any variable that was expanded can be a secret.
func (s setting) isShown() bool {
	if s.kind == text {
		return len(s.doc.choices) > 0 && s.doc.pattern == ""
	}
	return s.kind != list
}

// identityFrom returns a hash of the identity key that the setting at path gives, or "".
func (c *Config) identityFrom(path string) string {
	var key identitykey.Key
	var err error
	switch {
	case path == diff.SecretPath:
		key, err = identitykey.Resolve("", c.Cluster.Secret)
	case path == diff.IdentityKeyPath && c.Cluster.IdentityKey != "":
		key, err = identitykey.Resolve(c.Cluster.IdentityKey, "")
	default:
		return ""
	}
	if err != nil {
		return "malformed" // which differs from the key of any node that has started
	}
	return diff.Hash(key.Fingerprints)
}

// outlineOrigin says where the setting at path has its value from.
func (o *origin) outlineOrigin(path string) diff.Origin {
	_, assigned := o.set[path]
	switch {
	case assigned, path == issuersPath && o.doc.issuersFromFlag:
		return diff.FromProcess
	case o.doc.written(path):
		return diff.FromFile
	}
	return diff.FromDefault
}
