package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/doctor"
)

// DoctorReport is the result of [Node.Doctor]. It has these fields:
//
//	// Findings has the warnings first, and then the notes.
//	Findings []struct {
//		Level   string   // "warning", or "note" for what a sound cluster may have on purpose
//		Check   string   // the rule or readiness condition, such as "secret" or "peers"
//		Nodes   []string // the members that have the problem; empty for the whole cluster
//		Setting string   // the path of the setting that causes it, if there is one
//		Problem string
//		Fix     string
//	}
//	Examined    []string          // the members that have answered
//	NotExamined map[string]string // the reason for each other member, by its name
type DoctorReport = doctor.Report

// Doctor reports what is unsafe or failing on any member of the cluster, as `murmurate doctor` does.
// It waits up to 2 s for the members. The report quotes no secret, but it describes the cluster's
// weaknesses, so show it only to administrators.
func (n *Node) Doctor(ctx context.Context) DoctorReport { return n.impl().Doctor(ctx) }
