package integration

import (
	"bytes"
	"encoding/hex"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/testcluster"
)

// memberRecords is the bucket in which a data directory keeps placements and member records.
type memberRecords map[string][]byte

// editBucket lets edit change the records of one bucket in the directory of a stopped node, and returns them.
func editBucket(t *testing.T, dir string, name journal.Bucket, edit func(records map[string][]byte)) map[string][]byte {
	t.Helper()
	j := testkit.Value(journal.Open(dir, nil))
	defer j.Close()
	records := testkit.Value(j.Bucket(name).All())
	edit(records)
	testkit.Must(t, j.Bucket(name).Put(records))
	return records
}

func readBucket(t *testing.T, dir string, name journal.Bucket) map[string][]byte {
	t.Helper()
	return editBucket(t, dir, name, func(map[string][]byte) {})
}

func readMemberRecords(t *testing.T, dir string) memberRecords {
	t.Helper()
	return readBucket(t, dir, journal.Placement)
}

// latestHash returns the cluster hash of the latest placement, as it is written in keys.
func (m memberRecords) latestHash() string { return hex.EncodeToString(m["state"][1:9]) }

// parts returns the member record for a cluster hash.
func (m memberRecords) parts(hash string) map[string][]byte {
	parts := make(map[string][]byte)
	for key, part := range m {
		if name, ok := strings.CutPrefix(key, "member-"+hash); ok {
			parts[name] = part
		}
	}
	return parts
}

// addEarlierRun adds what release 0.6 kept of an earlier run with another label.
func (m memberRecords) addEarlierRun(run memberRecords) {
	hash := run.latestHash()
	m["state-"+hash] = run["state"]
	for name, part := range run.parts(hash) {
		m["member-"+hash+name] = part
	}
}

// addLaterRun adds what release 0.6 wrote in a later run with another label.
func (m memberRecords) addLaterRun(run memberRecords) {
	m["state-"+m.latestHash()] = m["state"]
	maps.Copy(m, run)
}

// runAlone returns the directory of a node called n1 that has run without any peer.
func (r *rollout) runAlone(o testcluster.NodeOptions) (dir string) {
	o.DataDir = r.t.TempDir()
	o.Join = []string{}
	r.Start("n1", o)
	time.Sleep(time.Second)
	r.Stop("n1")
	return o.DataDir
}

// Releases up to 0.6 began a new member record for each label. Here, the cluster's record lists three members,
// and that of the label "other" is from a run without peers. Only the first makes the quotas wait.
func TestDirectoryWithRecordsOfSeveralLabels(t *testing.T) {
	t.Parallel()
	other := changedSettings["label"].options
	third := other
	third.Label = "third"

	for name, c := range map[string]struct {
		add func(m, run memberRecords)
		// otherIsRecorded says that no peer has accepted the cluster's label since it was "other".
		otherIsRecorded bool
		next            testcluster.NodeOptions
	}{
		"an old mistake is now meant": {add: memberRecords.addEarlierRun, next: other},
		"the last run was a mistake":  {add: memberRecords.addLaterRun, next: pinnedKey},
		"the last run was rejected": {
			add: func(m, run memberRecords) {
				m.addLaterRun(run)
				m["member-"+run.latestHash()] = []byte{2} // as a run that stops outside a cluster left it: unreadable
			},
			next: other,
		},
		"the last change was not accepted": {add: memberRecords.addEarlierRun, otherIsRecorded: true, next: third},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.FullOnly(t)
			withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				r.stopAll()
				alone := r.runAlone(other)
				editBucket(t, r.dirs["n1"], journal.Placement, func(m map[string][]byte) { c.add(m, readMemberRecords(t, alone)) })
				if c.otherIsRecorded {
					settings := readBucket(t, alone, "cluster")["settings"]
					editBucket(t, r.dirs["n1"], "cluster", func(m map[string][]byte) { m["settings"] = settings })
				}

				r.startEach([]string{"n1"}, c.next)
				r.wantWaitingFor("n3")
				r.startEach([]string{"n2", "n3"}, c.next)
				r.wantExactQuotas()
			})
		})
	}
}

// A repair of damaged data deletes the member record, and release 475bc80 wrote none.
func TestPlacementOutlastsAChangeOfLabel(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
		r.stopAll()
		editBucket(t, r.dirs["n1"], journal.Placement, func(m map[string][]byte) {
			for key := range m {
				if strings.HasPrefix(key, "member-") {
					m[key] = nil
				}
			}
		})

		label := changedSettings["label"].options
		r.startEach([]string{"n1"}, label)
		r.wantWaitingFor("n3")
		r.startEach([]string{"n2", "n3"}, label)
		r.wantExactQuotas()
	})
}

// Release 0.6 reads only the records for its own label, and trusts them.
func TestRecordsThatARollbackFinds(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
		label := changedSettings["label"].options
		r.stopAll()
		before := readMemberRecords(t, r.dirs["n3"])
		oldHash := before.latestHash()

		// No peer accepts the new label, so a rollback may come with either.
		r.startEach([]string{"n3"}, label)
		r.Stop("n3")
		onTrial := readMemberRecords(t, r.dirs["n3"])
		newHash := onTrial.latestHash()
		record := onTrial.parts(newHash)
		if newHash == oldHash || len(record) == 0 || bytes.Equal(record[""], before.parts(oldHash)[""]) {
			t.Fatalf("the run has written no member record for the new label: hashes %s and %s", oldHash, newHash)
		}
		if !maps.EqualFunc(onTrial.parts(oldHash), record, bytes.Equal) {
			t.Error("the member record for the old label differs from that for the new one")
		}
		if former := onTrial["state-"+oldHash]; len(former) < 9 || !bytes.Equal(former[9:], onTrial["state"][9:]) {
			t.Errorf("the placement for the old label is %x, and that for the new one %x", former, onTrial["state"])
		}

		r.startEach(rolloutNames, label)
		r.wantWhole()
		r.stopAll()
		accepted := readMemberRecords(t, r.dirs["n3"])
		if len(accepted.parts(newHash)) == 0 {
			t.Error("there is no member record for the new label")
		}
		for key := range accepted {
			if strings.Contains(key, oldHash) {
				t.Fatalf("the record %s has outlasted the change", key)
			}
		}
	})
}
