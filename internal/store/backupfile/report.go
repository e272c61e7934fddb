package backupfile

import (
	"errors"
	"time"
)

// The reasons for refusing a file. Nothing has changed after either.
var (
	// ErrInvalid means that the file is truncated, damaged, of a later format, or no backup.
	ErrInvalid = errors.New("invalid backup")
	// ErrIdentity means that the file is from a cluster with another identity key.
	ErrIdentity = errors.New("the backup was made with another identity key")
)

// Summary describes a backup.
type Summary struct {
	// Created is the cluster's time when the backup began.
	Created time.Time `json:"created"`
	// Nodes is the number of nodes that owned keys.
	Nodes int `json:"nodes"`
	// Quotas is the number of counters: one for each key and limit.
	Quotas int64 `json:"quotas"`
	// Receipts is the number of open receipts of durable limits: one for each check and policy.
	Receipts int64 `json:"receipts"`
	// Overrides is the number of run-time overrides.
	Overrides int `json:"overrides"`
	// PolicyResets is the number of policies that had been reset as a whole.
	PolicyResets int `json:"policy_resets"`
	// Bytes is the size of the file.
	Bytes int64 `json:"bytes"`
}

func (m *Manifest) summary() Summary {
	s := Summary{Created: m.Created, Nodes: m.Nodes, Overrides: len(m.Overrides)}
	for i := range m.Policies {
		if m.Policies[i].ResetVersion != 0 {
			s.PolicyResets++
		}
	}
	return s
}

func (s *Summary) count(entries []Entry) {
	for _, e := range entries {
		if e.IsCount() {
			s.Quotas++
		} else if e.IsOpenReceipt() {
			s.Receipts++
		}
	}
}

// RestoreOptions are the optional arguments of a restore.
type RestoreOptions struct {
	// Progress is called after each batch of quotas, with how many of the file's are done.
	Progress func(done, total int64)
}

// RestoreReport says what a restore has done.
type RestoreReport struct {
	// Created is when the backup was made.
	Created      time.Time `json:"created"`
	Quotas       Tally     `json:"quotas"`
	Receipts     Tally     `json:"receipts"`
	Overrides    Tally     `json:"overrides"`
	PolicyResets Tally     `json:"policy_resets"`
	// Warnings name what was restored but has no effect with the current policies, and the
	// like. They never contain a key.
	Warnings []string `json:"warnings,omitempty"`
}

// Tally counts the records of one kind by their outcome.
type Tally struct {
	// Restored records have changed the cluster.
	Restored int64 `json:"restored"`
	// Kept records have not: the cluster had as high a count, the receipt or its settlement,
	// an override for the key, or the same or a later reset.
	Kept int64 `json:"kept"`
	// Expired records were skipped because their period or lifetime had ended.
	Expired int64 `json:"expired"`
}
