package auditload

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Row is what a caller reads of a row of /v1/usage.
type Row struct {
	Key, Fingerprint    string
	Limit, Used, Excess int64
	// Start and End are kept as text, so that rows can be compared with ==.
	Start string `json:"period_start"`
	End   string `json:"period_end"`
	Final bool
}

func (r Row) period() period {
	// An invalid time gives a period that no customer has.
	start, _ := time.Parse(time.RFC3339, r.Start)
	end, _ := time.Parse(time.RFC3339, r.End)
	return period{start.Unix(), end.Unix()}
}

type page struct {
	Rows       []Row
	NextCursor string `json:"next_cursor"`
}

type rowID struct {
	*subscription
	period period
}

// list reads one policy's usage, and checks what must hold at any time, even during a fault.
// It is not safe for concurrent use.
type list struct {
	callers    *Callers
	region     Region
	policy     string
	budget     Budget
	limit      int64
	storesKeys bool
	// subscriptions is indexed by fingerprint.
	subscriptions map[string]*subscription

	// final has each row as it was when it was first seen as final.
	final                     map[rowID]Row
	reads, pages, failedPages int
}

func newPlanList(c *Callers, region Region) *list {
	l := newList(c, region, "plan", planRequests)
	l.storesKeys = true
	return l
}

func newBudgetList(c *Callers, region Region) *list {
	l := newList(c, region, "budget", budgetDollars*1e6)
	l.budget.money = true
	return l
}

func newList(c *Callers, region Region, kind string, limit int64) *list {
	policy := kind + "-" + region.Name
	return &list{
		callers:       c,
		region:        region,
		policy:        policy,
		budget:        Budget{policies: []string{policy}, monthly: true},
		limit:         limit,
		subscriptions: make(map[string]*subscription),
		final:         make(map[rowID]Row),
	}
}

// read returns the rows of the periods "all" or "previous", and pauses after each page.
func (l *list) read(periods string, pause time.Duration) (map[rowID]Row, error) {
	// A short list needs small pages to be still in progress when its partitions move.
	pageSize := min(1+len(l.subscriptions)/10, 1000)
	query := url.Values{"policy": {l.policy}, "period": {periods}, "page_size": {strconv.Itoa(pageSize)}}
	rows := make(map[rowID]Row)
	for {
		p, err := l.fetch("/v1/usage?" + query.Encode())
		if err != nil {
			return nil, err
		}
		for _, row := range p.Rows {
			id := rowID{l.subscriptions[row.Fingerprint], row.period()}
			if earlier, twice := rows[id]; twice {
				return nil, fmt.Errorf("%s lists both %+v and %+v", l.policy, earlier, row)
			}
			if problem := l.problemWith(id, row); problem != "" {
				return nil, fmt.Errorf("%s lists %+v at %v, which %s", l.policy, row, time.Now(), problem)
			}
			rows[id] = row
			if row.Final {
				l.final[id] = row
			}
		}
		time.Sleep(pause)
		if p.NextCursor == "" {
			l.reads++
			return rows, l.checkComplete(periods, rows)
		}
		query.Set("cursor", p.NextCursor)
	}
}

// fetch asks the nodes in turn until one returns the page. So a cursor outlives the node that made it.
func (l *list) fetch(path string) (page, error) {
	began := time.Now()
	for {
		nodes := l.callers.options.Nodes()
		node := nodes[l.pages%len(nodes)]
		l.pages++
		status, body, err := node.Get(path)
		if err == nil && status == http.StatusOK {
			var p page
			err = json.Unmarshal(body, &p)
			return p, err
		}
		l.failedPages++
		unavailable := err != nil || status == http.StatusServiceUnavailable
		if err == nil {
			err = fmt.Errorf("status %d: %s", status, body)
		}
		if !unavailable || time.Since(began) > giveUpAfter {
			return page{}, fmt.Errorf("%s at %s: %w", path, node.Name, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// problemWith returns "" if the row is possible.
func (l *list) problemWith(id rowID, row Row) string {
	final, wasFinal := l.final[id]
	switch {
	case id.subscription == nil:
		return "belongs to no customer"
	case id.period != id.before && id.period != id.after:
		return fmt.Sprint("is not a period of billing day ", id.billingDay)
	case l.storesKeys && row.Key != id.customer:
		return "must have the key " + id.customer
	case !l.storesKeys && row.Key != "":
		return "must have no key"
	case row.Limit != l.limit || row.Excess != max(0, row.Used-l.limit):
		return fmt.Sprint("does not fit the limit ", l.limit)
	case row.Final && id.period == id.after:
		return "is final before its end"
	case wasFinal && row.Used != final.Used:
		return fmt.Sprint("was final at ", final.Used)
	}
	return ""
}

func (l *list) checkComplete(periods string, rows map[rowID]Row) error {
	for _, s := range l.subscriptions {
		id := rowID{s, s.before}
		_, wasFinal := l.final[id]
		_, listed := rows[id]
		selected := periods == "all" || s.renews()
		if selected && !listed && (s.mustBeListed || wasFinal) {
			return fmt.Errorf("%s lists %d rows of %s periods at %v, without the first of %s", l.policy, len(rows), periods, time.Now(), s.customer)
		}
	}
	return nil
}
