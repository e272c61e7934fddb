package years

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const policies = `policies:
  - name: daily
    store_keys: true
    keep_usage: 7d
    limits: [{algorithm: quota, rate: 10/day}]
  - name: monthly
    store_keys: true
    keep_usage: 3 months
    limits: [{algorithm: quota, rate: 100/month, soft: true, notify_at: [80%]}]
`

// The figures of the policies.
const (
	dailyLimit       = 10
	monthlyLimit     = 100
	monthlyThreshold = 80
)

const (
	customers = 300
	// newCustomers sign up each day, and the oldest leave. So each stays for 100 days.
	newCustomers = 3
	// visitors is how many of the customers make calls on one day.
	visitors = 60
	// trials is how many customers try the service on its first day, and never return.
	trials = 20_000
)

// customerOf returns the name of one of a day's customers. Number 0 is the oldest.
func customerOf(today, number int) string {
	return fmt.Sprint("customer", today*newCustomers+number)
}

// period names a page of the books.
type period struct {
	policy string
	start  time.Time
}

// billing sends the customers' calls, and keeps their books. It compares those with every
// decision, and with the rows that a billing job gets.
type billing struct {
	fleet     *fleet
	random    *rand.Rand
	overrides *overrides
	webhooks  *webhooks

	mu                                    sync.Mutex
	books                                 map[period]map[string]int // the usage of each customer
	admitted, denied, adjustments, billed int
}

func newBilling(f *fleet, random *rand.Rand, o *overrides, w *webhooks) *billing {
	return &billing{fleet: f, random: random, overrides: o, webhooks: w, books: map[period]map[string]int{}}
}

// visit is the calls of one customer on one day, which are made one after the other.
type visit struct {
	*billing
	customer string
	random   *rand.Rand
	calls    int
}

func (b *billing) serveCustomers() {
	numbers := b.random.Perm(customers)
	seed := b.random.Uint64()
	harness.InParallel(visitors, 16, harness.MustSucceed(b.fleet.T, func(i int) error {
		v := &visit{billing: b, customer: customerOf(b.fleet.today, numbers[i]), random: rand.New(rand.NewPCG(seed, uint64(i)))}
		for _, step := range []func() error{v.checkDaily, v.checkDaily, v.checkMonthly, v.adjustMonthly} {
			if err := step(); err != nil {
				return fmt.Errorf("%s: %w", v.customer, err)
			}
		}
		return nil
	}))
}

// serveTrials gives nearly every partition a counter. A partition keeps two small records from then on.
// The few other customers would take years to reach all 4,093, which would look like a growth with age.
func (b *billing) serveTrials() {
	seed := b.random.Uint64()
	harness.InParallel(trials, 64, harness.MustSucceed(b.fleet.T, func(i int) error {
		v := &visit{billing: b, customer: fmt.Sprint("trial", i), random: rand.New(rand.NewPCG(seed, uint64(i)))}
		return v.checkDaily()
	}))
}

type decision struct {
	Allowed bool
	Cost    int
	Receipt string
}

func (v *visit) post(path, body string) (d decision, err error) {
	nodes := v.fleet.daemons()
	err = v.fleet.call(nodes[v.random.IntN(len(nodes))], http.MethodPost, path, body, &d)
	return d, err
}

// request returns the body of a check or an adjustment, with a new ID.
func (v *visit) request(policy string, cost int, moreFields string) string {
	v.calls++
	return fmt.Sprintf(`{"policy":%q,"key":%q,"cost":%d,"id":"%d-%d"%s}`, policy, v.customer, cost, v.fleet.today, v.calls, moreFields)
}

// checkDaily requires exactly the decision that the books and the overrides call for.
func (v *visit) checkDaily() error {
	today := period{"daily", v.fleet.date()}
	cost := 1 + v.random.IntN(8)
	used := v.used(today)
	limit := v.overrides.dailyLimit(v.customer)
	d, err := v.post("/v1/check", v.request("daily", cost, ""))
	if err != nil {
		return err
	}
	if d.Allowed != (used+cost <= limit) {
		return fmt.Errorf("allowed is %v for a cost of %d with %d of %d used", d.Allowed, cost, used, limit)
	}
	if !d.Allowed {
		v.count(&v.denied)
		return nil
	}
	v.count(&v.admitted)
	v.enter(today, cost)
	return nil
}

// checkMonthly charges the soft quota. Every fourth check is an estimate, which it then settles.
func (v *visit) checkMonthly() error {
	cost := 1 + v.random.IntN(30)
	isEstimate := v.random.IntN(4) == 0
	d, err := v.post("/v1/check", v.request("monthly", cost, fmt.Sprintf(`,"receipt":%v`, isEstimate)))
	if err != nil {
		return err
	}
	if !d.Allowed {
		return fmt.Errorf("a soft quota denied a cost of %d", cost)
	}
	v.count(&v.admitted)
	v.enterMonthly(cost)
	if !isEstimate {
		return nil
	}
	settled := 1 + v.random.IntN(30)
	_, err = v.post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":%d}`, d.Receipt, settled))
	v.enterMonthly(settled - cost)
	return err
}

// adjustMonthly sometimes adds or subtracts usage, and sends that twice, as an unsure caller does.
func (v *visit) adjustMonthly() error {
	if v.random.IntN(10) != 0 {
		return nil
	}
	cost := 1 + v.random.IntN(20)
	if v.random.IntN(2) == 0 {
		// The customer keeps some usage, so that the list must have its row.
		cost = -min(cost, v.used(v.month())-1)
	}
	if cost == 0 {
		return nil
	}
	request := v.request("monthly", cost, "")
	for range 2 {
		if _, err := v.post("/v1/adjust", request); err != nil {
			return err
		}
	}
	v.count(&v.adjustments)
	v.enterMonthly(cost)
	return nil
}

func (b *billing) month() period {
	date := b.fleet.date()
	return period{"monthly", date.AddDate(0, 0, 1-date.Day())}
}

func (v *visit) enterMonthly(cost int) {
	month := v.month()
	v.enter(month, cost)
	if v.used(month) >= monthlyThreshold {
		v.webhooks.expect(crossing{Key: v.customer, PeriodStart: month.start})
	}
}

func (v *visit) used(p period) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.books[p][v.customer]
}

func (v *visit) enter(p period, cost int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.books[p] == nil {
		v.books[p] = map[string]int{}
	}
	v.books[p][v.customer] += cost
}

func (b *billing) count(counter *int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	*counter++
}

// billEndedPeriods bills yesterday, and on the first of a month also last month. It also reads
// the oldest periods that must still be kept, which have been through many deploys.
func (b *billing) billEndedPeriods() {
	date := b.fleet.date()
	b.bill(period{"daily", date.AddDate(0, 0, -1)})
	b.bill(period{"daily", date.AddDate(0, 0, -7)})
	if date.Day() == 1 {
		b.bill(period{"monthly", date.AddDate(0, -1, 0)})
		b.bill(period{"monthly", date.AddDate(0, -3, 0)})
	}
}

type row struct {
	Key          string
	Used, Excess int
	Final        bool
}

// bill waits until all rows of a period are final, and requires that they equal the books.
func (b *billing) bill(p period) {
	t := b.fleet.T
	name := p.policy + " of " + p.start.Format(time.DateOnly)
	var rows []row
	testkit.Eventually(t, "final rows for "+name, func() bool {
		rows = b.list(p)
		for _, r := range rows {
			if !r.Final {
				return false
			}
		}
		return true
	})

	unbilled := maps.Clone(b.books[p])
	for _, r := range rows {
		want := row{Key: r.Key, Used: unbilled[r.Key], Final: true}
		if p.policy == "monthly" {
			want.Excess = max(0, want.Used-monthlyLimit)
		}
		if r != want || want.Used == 0 {
			t.Errorf("%s has the row %+v, but the books have %+v", name, r, want)
		}
		delete(unbilled, r.Key)
	}
	if len(unbilled) > 0 {
		t.Errorf("%s lacks the rows of %v", name, unbilled)
	}
	b.billed += len(rows)
}

// list reads each page of a period's usage from another node.
func (b *billing) list(p period) (rows []row) {
	query := url.Values{"policy": {p.policy}, "period": {p.start.Format(time.RFC3339)}}
	nodes := b.fleet.daemons()
	for i := b.fleet.today; ; i++ {
		var page struct {
			Rows []row
			Next string `json:"next_cursor"`
		}
		testkit.Must(b.fleet.T, b.fleet.call(nodes[i%len(nodes)], http.MethodGet, "/v1/usage?"+query.Encode(), "", &page))
		rows = append(rows, page.Rows...)
		if page.Next == "" {
			return rows
		}
		query.Set("cursor", page.Next)
	}
}

func (b *billing) String() string {
	return fmt.Sprintf("%d checks admitted and %d denied, %d adjustments, %d exact rows", b.admitted, b.denied, b.adjustments, b.billed)
}
