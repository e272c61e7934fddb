package node

import (
	"errors"
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/transport"
)

const exampleSecret = "is a placeholder from the manual, which anybody can read: replace it with the output of `openssl rand -hex 32`"

// validateSecrets returns the errors in Secret, SecondarySecret and IdentityKey.
func (o *Options) validateSecrets() error {
	if _, err := identitykey.Resolve(o.IdentityKey, o.Secret); err != nil {
		return fmt.Errorf("IdentityKey: %w", err)
	}
	if identitykey.IsExample(o.Secret) {
		return errors.New("Options.Secret " + exampleSecret + ". If IdentityKey is empty and you have counts to keep, set it to the old text")
	}
	var problem string
	switch {
	case o.SecondarySecret == "":
		return nil
	case identitykey.IsExample(o.SecondarySecret):
		problem = exampleSecret
	case o.Secret == "":
		problem = "requires Secret"
	case o.SecondarySecret == o.Secret:
		problem = "must differ from Secret: set one to the old secret and the other to the new one"
	case o.IdentityKey == "":
		problem = "requires IdentityKey, because changing Secret would otherwise lose all counters, overrides, receipts and concurrency leases: " +
			"set IdentityKey to the old secret, and keep it after the rotation"
	default:
		return nil
	}
	return fmt.Errorf("SecondarySecret: %s", problem)
}

// identity returns the keys of fingerprints and of the tokens that clients are given.
func (o *Options) identity() (cluster.Identity, token.Signer, error) {
	key, err := identitykey.Resolve(o.IdentityKey, o.Secret)
	if err != nil {
		return cluster.Identity{}, token.Signer{}, err
	}
	identity, err := cluster.NewIdentity(key.Fingerprints)
	return identity, token.NewSigner(key.Tokens), err
}

var errExampleIdentity = errors.New("cluster.identity_key (Options.IdentityKey in Go) " + exampleSecret +
	". If a backup or a running cluster already uses that key, keep it by setting it to the output of `murmurate config identity-key` instead")

// checkExampleIdentity refuses an identity key from the manual, unless this node has stored data with it.
// The exported form of that key passes, because nobody writes it by mistake.
func (n *Node) checkExampleIdentity() error {
	if !identitykey.IsExample(n.options.IdentityKey) {
		return nil
	}
	inUse, err := n.data.UsesKey(n.storedKey())
	if err != nil || inUse || n.hasStateOfKey() {
		return err
	}
	return errExampleIdentity
}

// storedKey describes the node's identity key to the data directory.
func (n *Node) storedKey() store.Key {
	o := &n.options
	unlabelled := Options{Label: DefaultLabel}
	return store.Key{
		Check:         n.identity.Check(),
		ClusterHashes: []uint64{o.clusterHash(n.identity), unlabelled.clusterHash(n.identity)},
		Fixes:         o.identityFixes(),
		Pinned:        o.IdentityKey != "",
		Rotating:      o.SecondarySecret != "",
	}
}

// identityFixes implements store.Key.Fixes for two common mistakes: a first secret, and a stray newline.
func (o *Options) identityFixes() map[uint64]string {
	fixes := make(map[uint64]string)
	add := func(previous Options, fix string) {
		if identity, _, err := previous.identity(); err == nil {
			fixes[identity.Check()] = fix
		}
	}
	setting := "cluster.secret"
	if o.IdentityKey != "" {
		setting = "cluster.identity_key"
	}
	trimmed := Options{Secret: strings.TrimSpace(o.Secret), IdentityKey: strings.TrimSpace(o.IdentityKey)}
	add(trimmed, "remove the newline or other white space around "+setting)
	add(Options{}, fmt.Sprintf("set cluster.identity_key to %q, which is the key of a node without a secret", identitykey.Development))
	return fixes
}

// gossipKeyBytes selects AES-256 for gossip.
const gossipKeyBytes = 32

// gossipKeys derives the keys of Secret and SecondarySecret. An empty secret gives nil.
func (o *Options) gossipKeys() (primary, secondary []byte, err error) {
	if o.Secret != "" {
		primary, err = transport.DeriveKey(o.Secret, "gossip", gossipKeyBytes)
	}
	if o.SecondarySecret != "" && err == nil {
		secondary, err = transport.DeriveKey(o.SecondarySecret, "gossip", gossipKeyBytes)
	}
	return primary, secondary, err
}

var errClusterIdentity = errors.New("the nodes in cluster.join have another identity key, so this node would serve alone with empty counters: " +
	"set cluster.identity_key (Options.IdentityKey in Go) to the output of `murmurate config identity-key` for a node that is running; " +
	"to change the key on purpose, stop all nodes first")

// checkClusterIdentity returns an error if the node is alone because its seeds have
// another identity key. Otherwise it would become ready, and a rolling restart would go
// on to replace every node. An explicit IdentityKey outside a rotation counts as deliberate.
func (n *Node) checkClusterIdentity() error {
	o := &n.options
	if o.Secret == "" || (o.IdentityKey != "" && o.SecondarySecret == "") {
		return nil
	}
	r := n.members.Readiness()
	alone := r.Alone || n.members.Rejected()
	for _, c := range r.Conditions {
		if alone && strings.Contains(c.Detail, membership.OtherIdentityKey) {
			return errClusterIdentity
		}
	}
	return nil
}
