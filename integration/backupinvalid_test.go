package integration

import (
	"bytes"
	"errors"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestRestoreRefusesImpossibleRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day, year = 24 * time.Hour, 366 * 24 * time.Hour
		old := testcluster.New(t, plans(false)).Start("n1", testcluster.NodeOptions{})
		spendQuota(t, old, "plan", "a", 5)
		setOverride(t, old, planKey("b"), policy.Override{Blocked: true}, 10*year)
		file := backUp(t, old)

		type change func(m *backupfile.Manifest, last *limiter.WindowCount)
		altered := func(change change) []byte {
			var counts []limiter.WindowCount
			m, _, err := backupfile.Read(bytes.NewReader(file), func(c []limiter.WindowCount) { counts = append(counts, c[0], c[0]) })
			if err != nil {
				t.Fatal(err)
			}
			counts[1].ID.Subject.Hi++
			change(m, &counts[1])
			var out bytes.Buffer
			w := backupfile.NewWriter(&out, m)
			w.WriteEntries([]backupfile.Entry{{WindowCount: counts[0]}, {WindowCount: counts[1]}})
			w.Finish()
			return out.Bytes()
		}
		ending := func(created, end time.Duration) change {
			return func(m *backupfile.Manifest, c *limiter.WindowCount) {
				c.End = m.Created.Add(end).UnixNano()
				m.Created = m.Created.Add(created)
			}
		}
		value := func(text string) change {
			return func(m *backupfile.Manifest, _ *limiter.WindowCount) { m.Overrides[0].Value = []byte(text) }
		}
		n := testcluster.New(t, plans(false)).Start("n1", testcluster.NodeOptions{})
		for i, c := range []struct {
			change change
			want   string
		}{
			{ending(0, 89*year), "period ends on 2089-"},
			{ending(0, 400*day), "period ends"},
			{ending(89*year, 89*year), "period ends"},
			{func(_ *backupfile.Manifest, c *limiter.WindowCount) { c.Used = math.MaxInt64 }, "units used"},
			{func(m *backupfile.Manifest, _ *limiter.WindowCount) { m.Overrides[0].Expires += int64(year) }, "expires on"},
			{func(m *backupfile.Manifest, _ *limiter.WindowCount) { m.Policies[0].ResetVersion = math.MaxUint64 }, "impossible version"},
			{value(`junk`), "not an override"},
			{value(`{"reset":"plan"}`), "not an override"},
			{value(`{"policy":"plan","limits":[{"algorithm":7,"count":5,"period":2808000000000000000}]}`), "impossible limits"},
			{value(`{"policy":"plan","limits":[{"algorithm":7,"count":-5,"period":1000000000}]}`), "impossible limits"},
		} {
			_, err := n.Restore(t.Context(), bytes.NewReader(altered(c.change)), murmurate.RestoreOptions{})
			if !errors.Is(err, murmurate.ErrInvalidBackup) || !strings.Contains(err.Error(), c.want) || n.Keys() != 0 || len(n.Overrides()) != 0 {
				t.Fatalf("case %d: got %v with %d keys restored, want %q and none", i, err, n.Keys(), c.want)
			}
		}
		// A yearly quota that began during a slow backup, and an override from a later release.
		wantTally(t, "quotas", restore(t, n, altered(ending(0, year+day))).Quotas, 2, 0, 0)
		restore(t, n, altered(value(`{"policy":"plan","new":1,"limits":[{"algorithm":99,"count":5,"period":1000000000}]}`)))
	})
}
