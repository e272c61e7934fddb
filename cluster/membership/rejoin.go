package membership

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/jitter"
	"github.com/murmurate/murmurate/ring"
)

// Timing of the attempts to reach seeds and lost members.
const (
	// aloneInterval is the interval between rounds on a node that has seeds but knows no
	// member, or that waits for missing peers.
	aloneInterval = time.Second
	// rejoinInterval and rejoinJitter space the rounds otherwise. Together with streamTimeout,
	// they reconnect the cluster within 10 s after a network split ends.
	rejoinInterval = 5 * time.Second
	rejoinJitter   = 2 * time.Second
	// mixInterval and mixJitter space the exchanges with a random owner, which reconnect two
	// halves that each believe they are the whole cluster.
	mixInterval = 30 * time.Second
	mixJitter   = 30 * time.Second
	// maxTargets bounds the streams of one round.
	maxTargets = 16
	// maxConnectedSeeds bounds the seeds of one round that are known members anyway.
	maxConnectedSeeds = 3
	// A changed placement is relayed to relayTargets random owners, after relayDelay to batch
	// simultaneous changes. If every receiver does the same, all but one node in
	// e^relayTargets get it. The rest learn it from the next push/pull or call.
	relayDelay   = 100 * time.Millisecond
	relayTargets = 8
)

// target is a gossip address to exchange states with.
type target struct {
	addr string
	// seed is the entry of Options.Join that resolved to addr, if any.
	seed string
	// only is set if that entry has no other address of the same IP version.
	only bool
	// twin is set if it is also this node's entry in the other IP version. The address is then most likely
	// that of this host, such as ::1 for localhost.
	twin bool
	// recipient is the name of the boot that is expected there. If it is empty, any node may answer.
	recipient string
}

// target returns the target that only b answers, or its next boot if that must be found.
func (b boot) target() target { return target{addr: b.gossip, recipient: b.name} }

// rejoinLoop contacts the seeds and lost members until ctx ends. memberlist does not do that
// itself: after a network split of more than half a minute, the two sides have forgotten each
// other.
func (m *Membership) rejoinLoop(ctx context.Context) {
	nextMix := time.Now().Add(mixInterval + m.jitter(mixJitter))
	for ctx.Err() == nil {
		began := time.Now()
		seeds := m.seeds.addresses(ctx, m.warnOfUnusableSeed)
		if m.View().SeedsPending {
			cluster.Signal(m.table.changed) // the lookup may list a node that has found this one
		}
		targets := m.roundTargets(seeds)
		// If a peer has found a node with changed settings first, that peer is no missing seed. But only an
		// exchange that this node begins shows whether the peer accepts the change; see judgeChange.
		if began.After(nextMix) || m.onTrial() {
			nextMix = began.Add(mixInterval + m.jitter(mixJitter))
			targets = append(targets, m.sample(m.liveTargets(), 1)...)
		}
		m.exchangeUntilContact(ctx, targets)
		m.checkForLoneNode(seeds)
		m.judgeRound()
		m.seeds.endRound()
		m.seedsTried.Store(true)
		m.pauseRejoin(ctx, began)
	}
}

// warnOfUnusableSeed logs a seed that cannot even be tried. A mistyped name would otherwise leave
// the node alone without a word.
func (m *Membership) warnOfUnusableSeed(seed, reason string) {
	// The reason is no part of the key, because a resolver's error can name a different port each time.
	if m.refused.allow(seed) {
		m.log.Warn("cannot join a seed yet", "seed", seed, "reason", reason)
	}
}

// roundTargets returns the seeds and missing members to contact in one round. A seed's name often resolves
// to every member, and each exchange carries the whole member list. So the nodes of a large cluster take turns.
func (m *Membership) roundTargets(seeds []target) []target {
	connected, missing := m.splitSeeds(seeds)
	missing = append(missing, m.lostTargets()...)
	missing = m.addKnownTargets(missing)
	hasTurn := m.random().IntN(m.slowdown()) == 0
	switch {
	case hasTurn:
		return append(missing, m.sample(connected, maxConnectedSeeds)...)
	case m.View().Role == cluster.RoleClient:
		// A missing owner may only be overloaded, and hundreds of clients would keep it so.
		// Gossip spreads what the others find.
		return nil
	default:
		return missing
	}
}

// splitSeeds separates the seeds that lead to reachable members from the others.
func (m *Membership) splitSeeds(seeds []target) (connected, others []target) {
	m.mu.Lock()
	defer m.mu.Unlock()
	reached := make(map[string]bool)
	for _, b := range m.table.boots() {
		// No node has a session to a client, so gossip's word must do.
		if b.Role == cluster.RoleClient || m.sessions.reaches(b) {
			reached[b.gossip] = true
		}
	}
	for _, t := range seeds {
		if reached[t.addr] || m.balancers[t.seed] {
			m.seeds.noteAnswer(t.seed)
			connected = append(connected, t)
		} else {
			others = append(others, t)
		}
	}
	return connected, others
}

// exchangeUntilContact exchanges state with maxTargets random targets. While this node knows no
// other, it tries as many more at every joiningTick, so that dead addresses hide no live seed.
func (m *Membership) exchangeUntilContact(ctx context.Context, targets []target) {
	var batches sync.WaitGroup
	defer batches.Wait()
	for batch := range slices.Chunk(m.sample(targets, len(targets)), maxTargets) {
		batches.Go(func() { m.exchange(ctx, batch) })
		if len(batch) < maxTargets {
			return
		}
		select {
		case <-time.After(joiningTick):
		case <-ctx.Done():
			return
		}
		if m.table.size() > 0 {
			return
		}
	}
}

// pauseRejoin waits until the next round is due, or ctx ends.
func (m *Membership) pauseRejoin(ctx context.Context, began time.Time) {
	select {
	case <-time.After(m.rejoinPause()):
	case <-m.table.losses:
		// The lost member may be back at another address of a seed's name. Start a
		// round early, but at most one per aloneInterval. The member may only be overloaded,
		// so the nodes of a large cluster wait longer.
		pause := min(time.Duration(m.slowdown())*aloneInterval, rejoinInterval)
		select {
		case <-time.After(time.Until(began.Add(pause))):
		case <-ctx.Done():
		}
	case <-ctx.Done():
	}
}

// rejoinPause returns the time between two rounds of rejoinLoop.
func (m *Membership) rejoinPause() time.Duration {
	alone := len(m.seeds.list) > 0 && m.table.size() == 0
	if alone || m.Rejected() || m.awaitsPeers() {
		return aloneInterval
	}
	return rejoinInterval + m.jitter(rejoinJitter)
}

// awaitsPeers reports whether this node is not ready because peers are missing.
func (m *Membership) awaitsPeers() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isStartingLocked() && m.startFactsLocked(time.Now()).missingPeers() != ""
}

// isStartingLocked reports whether this node has yet to become ready.
func (m *Membership) isStartingLocked() bool {
	return !m.progress.ready && m.self.State < cluster.StateLeaving
}

// needsRelayLocked reports whether the ring differs from before by more than new owners that are alive
// in gossip, which announce themselves.
func (m *Membership) needsRelayLocked(before *ring.Ring) bool {
	unannounced := func(id string) bool { return !m.table.alive(id, 0) }
	return len(onlyIn(before, m.ring)) > 0 || slices.ContainsFunc(onlyIn(m.ring, before), unannounced)
}

// relayLoop pushes changes of the placement to other owners until ctx ends. Gossip spreads
// only the metadata of live members, so it would not tell a node about the departure of a
// member that the node never saw.
func (m *Membership) relayLoop(ctx context.Context) {
	for {
		select {
		case <-m.placementChanged:
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(relayDelay):
			m.exchange(ctx, m.sample(m.liveTargets(), relayTargets))
		case <-ctx.Done():
			return
		}
	}
}

// lostTargets returns the members that are active in the placement but dead in gossip.
func (m *Membership) lostTargets() []target {
	var targets []target
	for _, b := range m.table.lostBoots() {
		targets = append(targets, b.target())
	}
	return targets
}

// liveTargets returns the owners that are alive in gossip.
func (m *Membership) liveTargets() []target {
	var targets []target
	for _, b := range m.table.boots() {
		if b.Role == cluster.RoleOwner {
			targets = append(targets, b.target())
		}
	}
	return targets
}

// exchange exchanges state with all targets concurrently, and waits for them.
func (m *Membership) exchange(ctx context.Context, targets []target) {
	var wg sync.WaitGroup
	for _, t := range targets {
		wg.Go(func() { m.exchangeWith(ctx, t) })
	}
	wg.Wait()
}

// exchangeWith exchanges state with one target, and records the outcome if it is a seed.
// Success does not prove that the target is a member; only the gossip table does.
func (m *Membership) exchangeWith(ctx context.Context, t target) {
	if ctx.Err() != nil {
		return
	}
	err := m.pushPull(t)
	m.judgeChange(t, err)
	m.checkForBalancer(t, err)
	switch {
	case t.seed == "" || ctx.Err() != nil:
	case err == nil:
		m.noteSeedAnswer(t.seed)
	default:
		reason := explainJoin(err)
		m.seeds.setError(t.seed, reason)
		m.seeds.noteFailure(t)
		if m.refused.allow(t.seed + reason) {
			m.log.Warn("cannot join a seed yet", "seed", t.seed, "reason", reason)
		}
	}
}

// noteSeedAnswer records a successful exchange with a seed.
func (m *Membership) noteSeedAnswer(seed string) {
	m.seeds.setError(seed, "")
	if !m.seedExchanged.Swap(true) {
		cluster.Signal(m.table.changed) // for noteSeedsMetLocked
	}
	if m.table.size() == 0 {
		m.seeds.noteSelf(seed) // it is a load balancer
		return
	}
	m.seedAnswered.Store(true)
	m.seeds.noteAnswer(seed)
}

// pushPull has memberlist exchange state with t.
func (m *Membership) pushPull(t target) error {
	address := t.addr
	if t.recipient != "" {
		address = t.recipient + "/" + t.addr // memberlist passes the name to the transport
	}
	_, err := m.gossip.Join([]string{address})
	return err
}

// sample shuffles targets in place, and returns at most n of them.
func (m *Membership) sample(targets []target, n int) []target {
	m.random().Shuffle(len(targets), func(i, j int) {
		targets[i], targets[j] = targets[j], targets[i]
	})
	return targets[:min(n, len(targets))]
}

// jitter returns a random duration below limit.
func (m *Membership) jitter(limit time.Duration) time.Duration {
	return time.Duration(m.random().Int64N(int64(limit)))
}

// random returns a generator for one choice. Only tests set the MemberID that makes it repeatable.
func (m *Membership) random() *rand.Rand {
	return jitter.Seed(m.settings.MemberID).Rand(time.Now().UnixNano())
}
