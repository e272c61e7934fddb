package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/doctor"
)

// DoctorReport is the result of [Node.Doctor]. Examined names the members that answered, and
// NotExamined maps each other member to the reason. Each of Findings has a Level ("warning" or
// "note"), the name of its Check, the Nodes that have it, a Problem and a Fix.
type DoctorReport = doctor.Report

// Doctor reports what is unsafe or failing on any member of the cluster, as `murmurate doctor` does.
// It waits up to 2 s for the members. The report quotes no secret, but it describes the cluster's
// weaknesses, so show it only to administrators.
func (n *Node) Doctor(ctx context.Context) DoctorReport { return n.impl().Doctor(ctx) }
