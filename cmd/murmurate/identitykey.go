package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/node/identitykey"
)

func newConfigIdentityKey(sh *shell) *cobra.Command {
	var source config.Source
	cmd := &cobra.Command{
		Use:   "identity-key [FILE]",
		Short: "Print the identity key, to pin it before changing the secret",
		Long: `Identity-key prints the identity key that serve would use with FILE and the
environment. FILE defaults to MURMURATE_CONFIG. Run it with a node's current
configuration, and set cluster.identity_key to the output on every node. Counters,
overrides, receipts and concurrency leases then survive a change of
cluster.secret.

The output does not reveal cluster.secret, but keep it secret too: it computes
fingerprints and signs receipts and concurrency leases.`,
		Example: "  (umask 077; murmurate config identity-key murmurate.yaml >identity.key)",
		Args:    cobra.MaximumNArgs(1),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			if err := sh.completeSource(cmd, &source, args); err != nil {
				return err
			}
			cfg, err := config.Load(source)
			if err != nil {
				return err
			}
			sh.warn(cfg.Warnings())
			c := &cfg.Cluster
			if c.Secret == "" && c.IdentityKey == "" {
				return usagef("neither cluster.secret nor cluster.identity_key is set: give the node's configuration file and environment "+
					"(a node that has neither uses the public identity key %q)", identitykey.Development)
			}
			key, err := identitykey.Resolve(c.IdentityKey, c.Secret)
			if err != nil {
				return err
			}
			return sh.print(exportedKey{key.Export()})
		}),
	}
	sourceFlags(cmd, &source)
	return cmd
}

// exportedKey is the output of config identity-key.
type exportedKey struct {
	IdentityKey string `json:"identity_key"`
}

func (k exportedKey) text(w *strings.Builder) { w.WriteString(k.IdentityKey + "\n") }
