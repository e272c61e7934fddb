package replication

import (
	"errors"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// After a crash, a node offers each partition of its checkpoint to that partition's owner. It sends the
// counters only if the owner lacks them, and forgets them once the owner has given its verdict.

// offerBytes is about how many bytes of counters one request carries.
const offerBytes = 256 << 10

// offer is a Saved in a request.
type offer struct {
	Partition int
	Through   int64
	Apart     bool
	// State is empty if the sender only asks whether the owner wants it.
	State []byte
}

// offerRequest is what a node sends to one owner. The reply has a verdict for each offer.
type offerRequest struct {
	// Chain is the one in which the sender has saved the counters.
	Chain  ownership.Chain
	Offers []offer
}

func (r *offerRequest) code(c *coder) {
	codeChain(c, &r.Chain)
	list(c, &r.Offers, func(c *coder, o *offer) {
		codePartition(c, &o.Partition)
		number(c, &o.Through)
		c.flag(&o.Apart)
		c.bytes(&o.State)
	})
}

// The verdicts on an offer.
const (
	offerLater   byte = iota // the receiver cannot decide yet
	offerWanted              // it asks for the counters
	offerSettled             // it has merged them, or has later ones
)

// ErrTakesNoOffers is for the argument of [Driver.OfferSaved] to return if a member will never accept a request.
var ErrTakesNoOffers = errors.New("the member takes no such offer")

// OfferSaved offers the checkpoint of the last run to the owners, and returns how many offers are left for a
// later attempt. ask passes a request to [Driver.ServeOffers] of another member.
func (d *Driver) OfferSaved(ask func(member string, request []byte) ([]byte, error)) (left int) {
	v := d.view.Load()
	if v == nil {
		return d.settleOffers(nil)
	}

	d.mu.Lock()
	chain := d.holdings.saved.chain
	offers := slices.Clone(d.holdings.saved.offers)
	d.mu.Unlock()

	settled := make(map[*Saved]bool)
	for member, offers := range d.offersByOwner(v, offers) {
		sender := offerSender{driver: d, chain: chain, settled: settled}
		sender.ask = func(request []byte) ([]byte, error) { return ask(member, request) }
		if member == v.Self {
			sender.ask = d.ServeOffers
		}
		sender.deliver(offers)
	}
	return d.settleOffers(settled)
}

// offersByOwner groups offers by the member that is to decide their partition. It omits those without one.
func (d *Driver) offersByOwner(v *cluster.View, offers []*Saved) map[string][]*Saved {
	r := d.published.Load()
	byOwner := make(map[string][]*Saved)
	for _, s := range offers {
		var decision ownership.Decision
		if r != nil {
			decision = r.Decide(s.Partition, ownership.Durable, d.now()) // which is never for a provisional group
		}
		owner := locate(v, r, s.Partition, decision)
		if r != nil && r.Role(ownership.Primary, s.Partition) == ownership.Owner {
			owner = v.Self
		}
		if owner != "" {
			byOwner[owner] = append(byOwner[owner], s)
		}
	}
	return byOwner
}

// settleOffers forgets offers, and returns how many are left.
func (d *Driver) settleOffers(settled map[*Saved]bool) (left int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.holdings.saved.settle(settled)
	return len(d.holdings.saved.offers)
}

// offerSender makes one attempt to deliver offers to one member.
type offerSender struct {
	driver  *Driver
	chain   ownership.Chain
	ask     func(request []byte) ([]byte, error)
	settled map[*Saved]bool
}

// deliver asks which offers the member wants, and sends the counters of those.
func (o *offerSender) deliver(offers []*Saved) {
	wanted := o.send(offers, false)
	for len(wanted) > 0 {
		n := 1
		for size := len(wanted[0].State); n < len(wanted) && size+len(wanted[n].State) <= offerBytes; n++ {
			size += len(wanted[n].State)
		}
		o.send(wanted[:n], true)
		wanted = wanted[n:]
	}
}

// send makes one request, and returns the offers whose counters the member asks for.
func (o *offerSender) send(offers []*Saved, withCounters bool) (wanted []*Saved) {
	request := offerRequest{Chain: o.chain, Offers: make([]offer, len(offers))}
	for i, s := range offers {
		request.Offers[i] = offer{Partition: s.Partition, Through: s.Through, Apart: s.Apart}
		if !withCounters {
			continue
		}
		var err error
		request.Offers[i].State, err = s.StateAt(o.driver.system.Now())
		if err != nil {
			o.driver.log.Error("skipping saved counters that cannot be read", "partition", s.Partition, "error", err)
			o.settled[s] = true
		}
	}

	verdicts, err := o.ask(encode(nil, request.code))
	for i, s := range offers {
		switch {
		case errors.Is(err, ErrTakesNoOffers):
			o.settled[s] = true
		case err != nil || len(verdicts) != len(offers):
			return nil
		case verdicts[i] == offerSettled:
			o.settled[s] = true
		case verdicts[i] == offerWanted:
			wanted = append(wanted, s)
		}
	}
	return wanted
}

// ServeOffers answers a request of [Driver.OfferSaved].
func (d *Driver) ServeOffers(request []byte) (verdicts []byte, err error) {
	var r offerRequest
	if !decode(request, r.code) {
		return nil, errors.New("the offer is malformed")
	}
	verdicts = make([]byte, len(r.Offers))
	for i, o := range r.Offers {
		if len(o.State) > 0 {
			d.update(func() { verdicts[i] = d.mergeOfferLocked(o, r.Chain) })
			continue
		}
		d.mu.Lock()
		verdicts[i] = d.judgeOfferLocked(o, r.Chain)
		d.mu.Unlock()
	}
	return verdicts, nil
}

// judgeOfferLocked returns the verdict on an offer of counters that were saved in the given chain.
func (d *Driver) judgeOfferLocked(o offer, chain ownership.Chain) byte {
	r := d.published.Load()
	if d.machine == nil || r == nil || r.Role(ownership.Primary, o.Partition) != ownership.Owner || !r.HasLease(ownership.Primary, d.now()) {
		return offerLater
	}

	hasGap := d.holdings.scopes[ownership.Primary].partitions[o.Partition].copy.Gap != ownership.Complete
	switch {
	case o.Apart:
		return offerWanted // no copy of the cluster has had those counts
	case !d.holdings.lineages[o.Partition].lacks(o.Through):
		return offerSettled
	case hasGap && chain != r.Config(ownership.Primary).Chain:
		// A new chain begins with empty copies, and its members have yet to hand in later counts.
		return offerLater
	}
	return offerWanted
}

// mergeOfferLocked merges the counters of an offer if they are wanted, and returns the verdict.
func (d *Driver) mergeOfferLocked(o offer, chain ownership.Chain) byte {
	if verdict := d.judgeOfferLocked(o, chain); verdict != offerWanted {
		return verdict
	}

	p := o.Partition
	l := &d.holdings.lineages[p]
	d.holdings.catchUpLocked(p)
	if err := d.o.Table.DepositExcept(d.system.Now(), p, o.State, l.lowered.has); err != nil {
		d.log.Error("cannot merge the counters that a member has saved", "partition", p, "error", err)
		return offerSettled
	}

	// The counters reach the replicas like any change. The request tells them that the hole has narrowed.
	l.noteMerged(o.Through)
	d.confirmer.requestLocked(ownership.Primary, p, ownership.Available)
	cluster.Signal(d.holdings.saved.arrived)
	return offerSettled
}
