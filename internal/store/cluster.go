package store

import (
	"encoding/json"
	"fmt"
)

// clusterBucket has what a node needs to recognize and find its cluster.
const (
	clusterBucket Bucket = "cluster"
	settingsKey   string = "settings"
	membersKey    string = "members"
)

// Settings are those by which the nodes of a cluster accept each other.
type Settings struct {
	Label string `json:"label"`
	// Secret is a check value of the cluster's secret.
	Secret uint64 `json:"secret"`
	// Identity is the identity key's cluster.Identity.Check.
	Identity uint64 `json:"identity"`
}

// Cluster is what earlier runs have recorded of the node's cluster.
type Cluster struct {
	// Settings were last given to [Dir.SaveSettings]. They are zero if there are none.
	Settings Settings
	// Members were last given to the function of [Dir.MembersSaver].
	Members []byte
}

// LastCluster reads what the directory has recorded of the node's cluster.
func (d *Dir) LastCluster() (Cluster, error) {
	if d.journal == nil {
		return Cluster{}, nil
	}
	records, err := d.journal.Bucket(clusterBucket).All()
	last := Cluster{Members: records[membersKey]}
	if err == nil && records[settingsKey] != nil {
		err = json.Unmarshal(records[settingsKey], &last.Settings)
	}
	if err != nil {
		return Cluster{}, fmt.Errorf("data directory %s: reading its record of the cluster: %w", d.path, err)
	}
	return last, nil
}

// SaveSettings records s. It does not wait for the disk.
func (d *Dir) SaveSettings(s Settings) {
	if d.journal == nil {
		return
	}
	value, _ := json.Marshal(s) // text and numbers cannot fail
	d.journal.Bucket(clusterBucket).PutSoon(map[string][]byte{settingsKey: value})
}

// MembersSaver returns a function that records the members' addresses without waiting for the
// disk, or nil if nothing is kept.
func (d *Dir) MembersSaver() func(members []byte) {
	if d.journal == nil {
		return nil
	}
	bucket := d.journal.Bucket(clusterBucket)
	return func(members []byte) { bucket.PutSoon(map[string][]byte{membersKey: members}) }
}
