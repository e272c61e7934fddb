package years

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const (
	day      = 24 * time.Hour
	twoYears = 730
	// defaultSpeed is how many times faster the clocks run during a day's work. Most of a deploy is
	// waiting for timers.
	defaultSpeed = 8
	// workBegins is the time of day in UTC at which the callers begin, far from the end of a period.
	workBegins = 9 * time.Hour
)

// TestLongTwoYears lives through the days that "e2e/long/run help years" describes.
func TestLongTwoYears(t *testing.T) {
	harness.Long(t)
	days := setting(t, "E2E_DAYS", twoYears)
	seed := setting(t, "E2E_SEED", 1)
	random := rand.New(rand.NewPCG(uint64(seed), 0))

	clocks := harness.NewClocks(t)
	passUntilMorning(clocks)
	hooks := newWebhooks(t)
	f := startFleet(t, clocks, hooks.url)
	blocksAndRaises := newOverrides(f, random)
	bills := newBilling(f, random, blocksAndRaises, hooks)
	values := &redisValues{fleet: f}
	costs := &costs{t: t}
	bills.serveTrials()
	clocks.Hurry(setting(t, "E2E_SPEED", defaultSpeed))

	began := time.Now()
	for today := range days {
		f.today = today
		blocksAndRaises.change()
		bills.serveCustomers()
		values.write()
		costs.noteJoins(today, f.deploy())
		f.checkApplication()
		values.verify()
		blocksAndRaises.verify()
		bills.billEndedPeriods()
		hooks.awaitExpected()
		costs.measure(f)
		if t.Failed() {
			t.Fatalf("stopped on day %d, %s, of seed %d", today, f.date().Format(time.DateOnly), seed)
		}
		if (today+1)%daysPerLine == 0 {
			t.Logf("%4.0f s: %v", time.Since(began).Seconds(), costs.between(today+1-daysPerLine, today+1))
		}
		passUntilMorning(clocks)
		f.awaitHealth()
	}

	t.Logf("%d days in %.0f s: %v; %v; %v; %v", days, time.Since(began).Seconds(), f, bills, blocksAndRaises, hooks)
	costs.requireFlat(days)
}

func passUntilMorning(clocks *harness.Clocks) {
	now := clocks.Now()
	clocks.Pass(now.Truncate(day).Add(day + workBegins).Sub(now))
}

func setting(t *testing.T, variable string, byDefault int) int {
	t.Helper()
	value, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(byDefault)))
	if err != nil || value < 1 {
		t.Fatalf("%s must be a number from 1 on", variable)
	}
	return value
}
