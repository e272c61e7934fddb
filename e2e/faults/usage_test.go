package faults

import (
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	murmuratecluster "github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

func TestUsageAcrossPeriodEnds(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	passPeriodEnds(t, billingSize{customers: 600, perSecond: 100, preparation: 3 * time.Second, outage: time.Second, gap: 2 * time.Second})
}

func TestLongUsageAcrossPeriodEnds(t *testing.T) {
	harness.Long(t)
	customers := given(t, "E2E_CUSTOMERS")
	passPeriodEnds(t, billingSize{
		customers:   customers,
		perSecond:   300,
		preparation: 10*time.Second + time.Duration(customers)*400*time.Microsecond,
		outage:      10 * time.Second,
		gap:         25 * time.Second,
	})
}

type billingSize struct {
	customers, perSecond int
	// preparation is the time allowed for starting the nodes and charging each customer once.
	preparation time.Duration
	// outage is how long a fault lasts after its period's end. In the long run, that is longer than
	// rows take to become final.
	outage time.Duration
	// gap is the time between the ends.
	gap time.Duration
}

// faultLead is how long before a period's end its fault begins. It is shorter than a takeover, so
// the failed node still owns its keys at the end.
const faultLead = 250 * time.Millisecond

// passPeriodEnds has three regions of customers, so that monthly periods end during each of three faults.
func passPeriodEnds(t *testing.T, size billingSize) {
	c := newBillingCluster(t, size)
	stopCalls := c.billing.Start(size.perSecond)
	defer stopCalls()
	stopLists := c.billing.Watch()
	defer stopLists()

	for i, fault := range []func(until time.Time){c.stallUntil, c.crashUntil, c.deployUntil} {
		region := c.regions[i]
		time.Sleep(time.Until(region.Midnight) - faultLead)
		began := time.Since(region.Midnight)
		fault(region.Midnight.Add(size.outage))
		c.Agree()
		t.Logf("%s: from %+.1f s to %+.1f s of the period's end", region.Name, began.Seconds(), time.Since(region.Midnight).Seconds())
	}
	stopCalls()
	settled := c.billing.SettleOpen()
	stopLists()
	t.Logf("%d receipts were settled after all periods had ended", settled)
	original := c.audit("after the faults")
	if settled == 0 || original.Outcomes[audit.Shared] == 0 || original.Outcomes[audit.Denied] == 0 {
		t.Error("the traffic must include late settlements, checks from a share and denials")
	}

	file := filepath.Join(t.TempDir(), "usage.backup")
	harness.Administer(c.Nodes[0], new(any), "backup", file)
	c.killAll()
	c.startEmpty()
	harness.Administer(c.Nodes[1], new(any), "restore", file)
	restored := c.audit("after the restore")
	if !maps.Equal(restored.Rows, original.Rows) {
		t.Error("the restored rows differ from the original ones")
	}
}

// billingCluster is three nodes with data directories, and their customers.
type billingCluster struct {
	*harness.Cluster
	config  harness.Setup
	regions []auditload.Region
	billing *auditload.Billing
	via     atomic.Pointer[[]auditload.Node]
}

// newBillingCluster returns a cluster in which every customer has usage, and no period has ended.
func newBillingCluster(t *testing.T, size billingSize) *billingCluster {
	harness.Program(t) // the build must not use up the time before the first period ends
	c := &billingCluster{Cluster: &harness.Cluster{T: t}}
	began := time.Now()
	firstEnd := began.Add(size.preparation + time.Second).Truncate(time.Second)
	zones := t.TempDir()
	policies := "policies:\n"
	for i, name := range []string{"stall", "crash", "deploy"} {
		end := firstEnd.Add(time.Duration(i) * size.gap)
		region := auditload.Region{Name: name, Midnight: end.In(zoneWithMidnightAt(t, end, zones, name))}
		c.regions = append(c.regions, region)
		policies += region.Policies()
	}
	c.config = harness.Configured(t, policies)
	c.config.Env = []string{"ZONEINFO=" + zones}
	c.startEmpty()

	key := testkit.Value(identitykey.Resolve("", ""))
	identity := testkit.Value(murmuratecluster.NewIdentity(key.Fingerprints))
	c.billing = auditload.NewBilling(auditload.BillingOptions{
		Customers: size.customers,
		Regions:   c.regions,
		Nodes:     func() []auditload.Node { return *c.via.Load() },
		Skew:      harness.AuditSkew,
		Fingerprint: func(policy, customer string) string {
			return identity.Subject(policy, "attr:customer="+customer).String()
		},
	})
	c.billing.Fill()
	t.Logf("%d customers have usage after %.1f s", size.customers, time.Since(began).Seconds())

	// The ends had to be chosen before the speed of this machine was known.
	if time.Until(firstEnd) < time.Second {
		t.Log("starting again with later period ends")
		c.killAll()
		size.preparation = time.Since(began) * 3 / 2
		return newBillingCluster(t, size)
	}
	return c
}

// zoneWithMidnightAt writes a time zone file (RFC 8536, version 1) with one fixed offset. Unlike
// starts_at, it can make a month end at any second.
func zoneWithMidnightAt(t *testing.T, midnight time.Time, dir, name string) *time.Location {
	t.Helper()
	const abbreviation = "TST\x00"
	offset := midnight.Round(24 * time.Hour).Sub(midnight)
	data := append([]byte("TZif"), make([]byte, 32)...) // no indicators, leap seconds or transitions
	data = binary.BigEndian.AppendUint32(data, 1)       // one type of local time
	data = binary.BigEndian.AppendUint32(data, uint32(len(abbreviation)))
	data = binary.BigEndian.AppendUint32(data, uint32(offset/time.Second))
	data = append(data, 0, 0) // standard time, with the first abbreviation
	data = append(data, abbreviation...)
	testkit.Must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	return testkit.Value(time.LoadLocationFromTZData(name, data))
}

func (c *billingCluster) startEmpty() {
	c.Cluster = harness.StartCluster(c.T, harness.ClusterOptions{Size: 3, Args: c.config.Args, Env: c.config.Env, Disks: true})
	c.updateCallers()
}

// updateCallers sends further requests to the nodes that are running now.
func (c *billingCluster) updateCallers() {
	var via []auditload.Node
	for _, n := range c.Nodes {
		via = append(via, n.Audited())
	}
	c.via.Store(&via)
}

func (c *billingCluster) killAll() {
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGKILL)
		n.Wait()
	}
}

// stallUntil stops two nodes. The third has no majority, so it admits from its share until the
// period has ended. Then it stalls in their place, while it alone knows of that usage.
func (c *billingCluster) stallUntil(until time.Time) {
	holder := c.Nodes[0]
	others := c.Nodes[1:]
	harness.SignalAll(others, harness.SigStop)
	time.Sleep(faultLead + time.Second)
	holder.Signal(harness.SigStop)
	harness.SignalAll(others, harness.SigCont)
	time.Sleep(time.Until(until))
	holder.Signal(harness.SigCont)
}

func (c *billingCluster) crashUntil(until time.Time) {
	n := c.Nodes[1]
	n.Signal(syscall.SIGKILL)
	n.Wait()
	c.Nodes = harness.Without(c.Nodes, n)
	c.updateCallers()
	time.Sleep(time.Until(until))
	c.Start(n.Name)
	c.updateCallers()
}

// deployUntil restarts every node at least once.
func (c *billingCluster) deployUntil(until time.Time) {
	for {
		c.Roll(func(*harness.Node) { c.updateCallers() })
		if time.Now().After(until) {
			return
		}
	}
}

func (c *billingCluster) audit(when string) auditload.BillingReport {
	c.T.Helper()
	report := c.billing.Audit(harness.Patience)
	c.T.Logf("%s: %v", when, report)
	if count := len(report.Problems); count > 0 {
		c.T.Fatalf("%d problems, beginning with:\n%s", count, strings.Join(report.Problems[:min(count, 10)], "\n"))
	}
	return report
}
