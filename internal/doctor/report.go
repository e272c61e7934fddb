package doctor

import (
	"slices"
	"time"
)

// Report is the response of GET /v1/doctor.
type Report struct {
	// Findings has the warnings first, and then the notes.
	Findings []Finding `json:"findings"`
	// Examined names the members that have examined themselves.
	Examined []string `json:"examined"`
	// NotExamined gives the reason for each other member, by name. Only their versions,
	// policies and distances were compared.
	NotExamined map[string]string `json:"not_examined"`
}

// Examination is what a member has found out about itself. Its JSON travels between nodes.
type Examination struct {
	Findings []Finding `json:"findings"`
	HasDisk  bool      `json:"has_disk"`
}

// Member is what gossip says about a member, with its own examination.
type Member struct {
	Name    string
	Owner   bool
	Version string // empty if unknown
	// Policies is the digest of its policies, or 0 if that is unknown.
	Policies uint64
	// Self is set for the member that makes the report.
	Self bool
	// Distance is the shortest round trip from that member if it exceeds NearRoundTrip, or else 0.
	Distance time.Duration
	// NotExamined, if not empty, says why there is no Examination.
	NotExamined string
	Examination
}

// NewReport compares the members, and merges the findings that several of them have.
func NewReport(members []Member) Report {
	r := Report{Findings: []Finding{}, Examined: []string{}, NotExamined: make(map[string]string)}
	for _, m := range members {
		if m.NotExamined != "" {
			r.NotExamined[m.Name] = m.NotExamined
			continue
		}
		r.Examined = append(r.Examined, m.Name)
		for _, f := range m.Findings {
			r.add(m.Name, f)
		}
	}
	r.Findings = append(r.Findings, compare(members)...)
	rank := map[string]int{Warning: 0, Note: 1}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return rank[a.Level] - rank[b.Level] })
	return r
}

// add records that a node has a finding.
func (r *Report) add(node string, f Finding) {
	i := slices.IndexFunc(r.Findings, func(known Finding) bool {
		return known.Level == f.Level && known.Problem == f.Problem && known.Fix == f.Fix
	})
	if i < 0 {
		f.Nodes = []string{node}
		r.Findings = append(r.Findings, f)
		return
	}
	// A server's proxies are found both in its configuration and in its middleware.
	if known := &r.Findings[i]; !slices.Contains(known.Nodes, node) {
		known.Nodes = append(known.Nodes, node)
	}
}
