package doctor

import (
	"maps"
	"slices"
	"strings"
)

// Owners returns a finding if a cluster with that many owners cannot survive the loss of any one.
func Owners(count int) []Finding {
	f := Finding{
		Level: Warning, Check: "nodes", Setting: "cluster.join",
		Fix: "run at least three owners on different machines, and list them in cluster.join (Options.Join in Go)",
	}
	switch count {
	case 0:
		f.Problem = "no node owns keys"
	case 1:
		f.Problem = "one node owns all keys, so no other takes over when it stops"
	case 2:
		f.Problem = "only two nodes own keys, so the loss of one can leave the other without a majority"
	default:
		return nil
	}
	return []Finding{f}
}

// compare returns the findings that no member can make by itself.
func compare(members []Member) []Finding {
	owners := 0
	versions := make(map[string][]string)
	policies := make(map[uint64][]string)
	for _, m := range members {
		if m.Owner {
			owners++
		}
		if m.Version != "" {
			versions[m.Version] = append(versions[m.Version], m.Name)
		}
		if m.Policies != 0 {
			policies[m.Policies] = append(policies[m.Policies], m.Name)
		}
	}
	return slices.Concat(Owners(owners), mixedVersions(versions), mixedPolicies(policies), mixedDisks(members), distantMembers(members))
}

func mixedVersions(names map[string][]string) []Finding {
	if len(names) < 2 {
		return nil
	}
	var groups []string
	for _, version := range slices.Sorted(maps.Keys(names)) {
		groups = append(groups, version+" on "+strings.Join(names[version], ", "))
	}
	return []Finding{{
		Level: Warning, Check: "versions",
		Problem: "the members run different versions: " + strings.Join(groups, "; "),
		Fix:     "finish the upgrade; see docs/upgrading.md",
	}}
}

func mixedPolicies(names map[uint64][]string) []Finding {
	if len(names) < 2 {
		return nil
	}
	var groups []string
	for _, group := range names {
		groups = append(groups, strings.Join(group, ", "))
	}
	slices.Sort(groups)
	return []Finding{{
		Level: Warning, Check: "policies",
		Problem: "the members have different policies, so a key's limit depends on which one is asked: one set on " + strings.Join(groups, "; another on "),
		Fix:     "give every node the same policies in the same order; GET /v1/policies shows those of a node",
	}}
}

// mixedDisks finds the owners without a data directory, if another owner has one.
func mixedDisks(members []Member) []Finding {
	var without []string
	anyDisk := false
	for _, m := range members {
		switch {
		case !m.Owner || m.NotExamined != "":
		case m.HasDisk:
			anyDisk = true
		default:
			without = append(without, m.Name)
		}
	}
	if !anyDisk || len(without) == 0 {
		return nil
	}
	return []Finding{{
		Level: Warning, Check: "disk", Nodes: without, Setting: "node.data_dir",
		Problem: "other owners have a data directory, but these keep their part of the keys only in memory",
		Fix:     setDataDir + ", or give these nodes the client role",
	}}
}
