package suggest

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// routeSet has a bit for each policy that charges a request. There is usually one, but a
// path such as /a/../b is charged by the policies of all its readings.
type routeSet uint16

func (s routeSet) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for s != 0 && yield(bits.TrailingZeros16(uint16(s))) {
			s &= s - 1
		}
	}
}

// traffic holds requests at 16 bytes each. It tells clients apart by 56 bits of their key's
// hash, so it needs no table of keys: 8 bits choose a shard, and 48 are in the event. With
// five million clients, the chance that any two are taken for one is 1 in 5,000.
type traffic struct {
	shards [256][]event
	routes []routeTraffic

	clients int // set by group
}

// event is one request.
type event struct {
	at  int64  // Unix nanoseconds
	tag uint64 // the client's hash, then the routeSet
}

func (e event) client() uint64   { return e.tag >> 16 }
func (e event) routes() routeSet { return routeSet(e.tag) }

// routeTraffic is the requests that one policy charges.
type routeTraffic struct {
	requests int

	// The rest is set by group.
	clients int
	use     usage
	// series has the clients with more than one request, those with the most first.
	// No limit denies the others.
	series []series
	times  []int64
}

// series is one client's requests on a route, which are routeTraffic.times[start:end].
type series struct{ client, start, end uint32 }

func (s series) len() int64 { return int64(s.end - s.start) }

// add must be called in time order.
func (t *traffic) add(at int64, key string, routes routeSet) {
	hash := xxhash.Sum64String(key)
	shard := &t.shards[uint8(hash)]
	*shard = append(*shard, event{at, hash>>16<<16 | uint64(routes)})
	for i := range routes.all() {
		t.routes[i].requests++
	}
}

// group arranges the requests by client, after the last add.
func (t *traffic) group() {
	var scratch []event
	for _, shard := range t.shards {
		scratch = append(scratch[:0], shard...)
		copyByClient(shard, scratch)
	}
	for i := range t.routes {
		t.routes[i].times = make([]int64, 0, t.routes[i].requests)
	}
	for events := range t.byClient() {
		var used routeSet
		for _, e := range events {
			used |= e.routes()
		}
		for i := range used.all() {
			t.routes[i].addClient(uint32(t.clients), events, 1<<i)
		}
		t.clients++
	}
	for i := range t.routes {
		slices.SortFunc(t.routes[i].series, func(a, b series) int { return cmp.Compare(b.len(), a.len()) })
	}
}

// copyByClient is a counting sort, which keeps each client's events in their order.
func copyByClient(to, from []event) {
	next := make(map[uint64]int) // first a count, then a position
	var clients []uint64
	for _, e := range from {
		next[e.client()]++
		if len(next) > len(clients) {
			clients = append(clients, e.client())
		}
	}
	position := 0
	for _, c := range clients {
		count := next[c]
		next[c] = position
		position += count
	}
	for _, e := range from {
		i := next[e.client()]
		to[i] = e
		next[e.client()] = i + 1
	}
}

// byClient yields each client's requests.
func (t *traffic) byClient() iter.Seq[[]event] {
	return func(yield func([]event) bool) {
		for _, rest := range t.shards {
			for len(rest) > 0 {
				n := 1
				for n < len(rest) && rest[n].client() == rest[0].client() {
					n++
				}
				if !yield(rest[:n]) {
					return
				}
				rest = rest[n:]
			}
		}
	}
}

func (r *routeTraffic) addClient(client uint32, events []event, route routeSet) {
	start := len(r.times)
	for _, e := range events {
		if e.routes()&route != 0 {
			r.times = append(r.times, e.at)
		}
	}
	r.clients++
	r.use.add(r.times[start:])
	if len(r.times) == start+1 {
		r.times = r.times[:start]
		return
	}
	r.series = append(r.series, series{client, uint32(start), uint32(len(r.times))})
}

// denied yields the clients that l denies a request.
func (r *routeTraffic) denied(l limit) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		full := l.newBucket()
		for _, s := range r.series {
			if s.len() <= l.burst || (full.deniesAny(r.times[s.start:s.end]) && !yield(s.client)) {
				return
			}
		}
	}
}

// replay returns what the limits, one for each route, deny together and each. As on a node,
// a request that one policy denies is charged by none.
func (t *traffic) replay(limits []limit) (total Denied, byRoute []Denied) {
	byRoute = make([]Denied, len(limits))
	full := make([]bucket, len(limits))
	buckets := make([]bucket, len(limits))
	for i, l := range limits {
		full[i] = l.newBucket()
	}
	for events := range t.byClient() {
		if len(events) == 1 {
			continue
		}
		copy(buckets, full)
		var deniedBy routeSet
		for _, e := range events {
			admitted := true
			for i := range e.routes().all() {
				if !buckets[i].admits(e.at) {
					admitted = false
					deniedBy |= 1 << i
					byRoute[i].Requests++
				}
			}
			if !admitted {
				total.Requests++
				continue
			}
			for i := range e.routes().all() {
				buckets[i].charge()
			}
		}
		for i := range deniedBy.all() {
			byRoute[i].Clients++
		}
		if deniedBy != 0 {
			total.Clients++
		}
	}
	return total, byRoute
}
