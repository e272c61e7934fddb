package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
)

// These faults are seen from outside: no node reports them of itself.
const (
	faultDown       activity.Fault = "down"
	faultClientDown activity.Fault = "client-down"
	faultSilent     activity.Fault = "silent"
)

// explanations are in the order of the report. In a summary, NODES stands for the members that
// have the fault, and {one|many} for a word that depends on their number. docs/troubleshooting.md has
// the long form of each.
var explanations = []struct {
	fault                     activity.Fault
	severity, summary, detail string
}{
	{
		activity.FaultNoMajority, severityCritical, "NODES cannot reach a majority of the owners.",
		"Limits are approximate there, and quota checks can be refused with 503 unless their policy has on_unreachable: share. Start the missing nodes or repair the network.",
	},
	{
		activity.FaultDisk, severityCritical, "The data directory is failing on NODES.",
		"Quota checks can be refused with 503 while writes fail. Free space or repair the volume, and do not delete the data file.",
	},
	{
		activity.FaultFull, severityCritical, "The counter table is full on NODES.",
		"The policy with the most keys loses its least used counters, or has its new keys refused if they are durable. " +
			"Stop the flood of keys, add nodes or raise limiter.max_keys.",
	},
	{
		faultDown, severityWarning, "NODES {is|are} down.",
		"While a majority remains, the other nodes take over the keys. Policies that set on_cut to conserve admit less while a node is down. " +
			"Start or replace {it|them}, or wait for eviction after cluster.evict_after.",
	},
	{
		activity.FaultNotJoined, severityWarning, "NODES {has|have} not joined the cluster.",
		"A node that is alone grants the whole of every limit, in addition to what the others grant. Check cluster.join, the secret and the cluster's ports.",
	},
	{
		activity.FaultOnShare, severityWarning, "NODES recently decided checks approximately.",
		"The owners of some keys did not answer in time, so each node applied its own fraction of the limit. This is normal just after a node fails. If it lasts, check the network and CPU throttling.",
	},
	{
		activity.FaultSlowOwners, severityWarning, "Owners answer NODES too slowly.",
		"Checks that miss the deadline are decided by on_unreachable, so limits are approximate. Give the slow nodes more CPU, check the network, and remove cluster.deadline if it is set.",
	},
	{
		activity.FaultAlmostFull, severityWarning, "The counter table is over 90% full on NODES.",
		"Limits are not affected yet. Add nodes or raise limiter.max_keys.",
	},
	{
		activity.FaultPolicies, severityWarning, "The nodes run different policies.",
		"A client's limit depends on which node it asks. That is normal during a rollout; otherwise finish or undo the change.",
	},
	{
		activity.FaultReload, severityWarning, "NODES refused a changed configuration.",
		"The previous limits stay in effect. Correct the file before you restart any node.",
	},
	{
		activity.FaultClock, severityWarning, "The clocks of the nodes differ by more than a second.",
		"Limits still hold, but windows and quota periods can end at the wrong time if the cluster restarts. Repair time synchronization.",
	},
	{
		faultClientDown, severityWarning, "NODES {is|are} down.",
		"Limits are not affected, because a node in the client role owns no keys. Start {it|them} again if that was not intended.",
	},
	{
		faultSilent, severityWarning, "The charts lack the checks of NODES.",
		"Limits are not affected. A node sends no numbers if it does not answer on its peer port.",
	},
}

// problems explains the faults of the members.
func problems(contacts map[string]*contact, now time.Duration) []Problem {
	members := make(map[activity.Fault][]string)
	details := make(map[activity.Fault]string)
	for _, name := range slices.Sorted(maps.Keys(contacts)) {
		for f, detail := range faultsOf(contacts[name], now) {
			members[f] = append(members[f], name)
			if detail != "" {
				details[f] = cmp.Or(details[f], fmt.Sprintf(" %s reports: %s.", name, strings.TrimSuffix(detail, ".")))
			}
		}
	}
	list := []Problem{}
	for _, e := range explanations {
		if names := members[e.fault]; names != nil {
			list = append(list, Problem{e.severity, expand(e.summary, names), expand(e.detail, names) + details[e.fault]})
		}
	}
	return list
}

func faultsOf(c *contact, now time.Duration) map[activity.Fault]string {
	switch state := c.state(now); {
	case state == stateDown && c.Role == cluster.RoleClient:
		return map[activity.Fault]string{faultClientDown: ""}
	case state == stateDown:
		return map[activity.Fault]string{faultDown: ""}
	case state != stateActive:
	case c.reporting(now):
		return c.health.Faults
	case c.refusals+c.failures >= 2 && now-c.firstSeen > reportingFor:
		return map[activity.Fault]string{faultSilent: ""}
	}
	return nil
}

// expand fills in a text of explanations.
func expand(text string, names []string) string {
	if len(names) == 1 {
		return strings.NewReplacer("NODES", names[0], "{is|are}", "is", "{has|have}", "has", "{it|them}", "it").Replace(text)
	}
	const maxNamed = 4
	named := names[:len(names)-1]
	last := names[len(names)-1]
	if len(names) > maxNamed {
		named = names[:maxNamed-1]
		last = fmt.Sprintf("%d others", len(names)-maxNamed+1)
	}
	return strings.NewReplacer("NODES", strings.Join(named, ", ")+" and "+last, "{is|are}", "are", "{has|have}", "have", "{it|them}", "them").Replace(text)
}

func count(n uint64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
