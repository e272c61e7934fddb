package node

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/transport"
)

// compareSettings returns how the node's label, secret and identity key differ from the recorded ones,
// or nil if they do not. Without a record, only the seeds can tell whether they are right.
// New values are recorded only once a peer has accepted them, or a second start would
// take a mistake for the cluster's setting.
func (n *Node) compareSettings(recorded store.Settings) (*membership.Change, error) {
	// The check value is derived for this purpose alone, so it tells nothing about the secret's other keys.
	check, err := transport.DeriveKey(n.options.Secret, "secret check", 8)
	if err != nil {
		return nil, err
	}
	current := store.Settings{Label: n.options.Label, Secret: binary.BigEndian.Uint64(check), Identity: n.identity.Check()}
	record := func() { n.data.SaveSettings(current) }
	if recorded == (store.Settings{}) {
		if len(n.options.Join) > 0 {
			return &membership.Change{Accepted: record}, nil
		}
		record()
		return nil, nil
	}

	change := &membership.Change{Accepted: record}
	if current.Label != recorded.Label {
		change.Settings = append(change.Settings, "cluster.label")
		change.FormerLabel = recorded.Label
	}
	if current.Secret != recorded.Secret {
		change.Settings = append(change.Settings, "cluster.secret")
	}
	if current.Identity != recorded.Identity {
		change.Settings = append(change.Settings, "identity key")
	}
	if len(change.Settings) == 0 {
		return nil, nil
	}
	return change, nil
}

// recordedHash returns the cluster hash of the recorded settings, or 0 if there are none.
func recordedHash(recorded store.Settings) uint64 {
	if recorded == (store.Settings{}) {
		return 0
	}
	return hashSettings(recorded.Label, recorded.Identity)
}
