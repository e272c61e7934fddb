package keyspace

// LocalLife is the maximum life, in ms, of a counter that was created without its owner and has
// no expiry. It is short because the caller's Expire may have gone to the owner, which had no
// such counter yet. The counter would then deny its key for the whole maximum life.
const LocalLife = 5 * 60 * 1000

// LocalCounter is a node's own copy of a counter whose owner it cannot reach, with what the owner has
// yet to be told. The zero value is a missing counter.
type LocalCounter struct {
	state CounterState
	// initial is what a Set stored. added is the sum of the additions since then, and unsure
	// is the part of it that the owner may have counted too.
	initial, added, unsure int64
	// expiry is the latest known expiry in Unix ms, or 0. It outlasts state, because the owner's
	// counter may lack one.
	expiry int64
	flags  OpFlags // replaces and drains
	dirty  bool
	// database is that of the latest Op.
	database Database
}

// NewLocalCounter returns a copy that starts from a replica's answer to a Get at now.
func NewLocalCounter(replica CounterResult, now int64) LocalCounter {
	switch replica.TTL {
	case MissingCounter:
		return LocalCounter{}
	case NoExpiry:
		return LocalCounter{state: CounterState{Value: replica.Value, End: now/nsPerMs + DefaultMaxLife}}
	}
	end := Expiry{ExpireAfter, replica.TTL}.end(now)
	return LocalCounter{state: CounterState{Value: replica.Value, End: end, Expires: true}, expiry: end}
}

// Get returns the copy as it is at now.
func (l *LocalCounter) Get(now int64) CounterResult {
	_, r := new(CounterOp).Apply(l.state, now)
	return r
}

// Refresh raises the copy to what the owner will have once it is told, given a replica's answer
// to a Get at now. So a node sees what others have added.
func (l *LocalCounter) Refresh(replica CounterResult, now int64) {
	l.roll(now)
	if l.flags&replaces != 0 || replica.TTL == MissingCounter {
		return
	}
	s := NewLocalCounter(replica, now).state
	if op, due := l.Pending(now); due {
		if op.Kind == OpMerge {
			op.Value -= l.unsure // the replica may show them already
		}
		s, _ = op.Apply(s, now)
	}
	if l.state.End == 0 || s.Value > l.state.Value {
		l.state = s
		if s.Expires {
			l.expiry = s.End
		}
	}
}

// roll forgets the additions of a window that has ended.
func (l *LocalCounter) roll(now int64) {
	if l.state.End != 0 && !l.state.exists(now) {
		*l = LocalCounter{expiry: l.expiry, flags: l.flags & drains, dirty: l.dirty}
	}
}

// Changed reports whether the owner has anything to be told.
func (l *LocalCounter) Changed() bool { return l.dirty }

// Apply runs op on the copy at now. unsure says that the owner may have applied op too.
func (l *LocalCounter) Apply(op CounterOp, now int64, unsure bool) CounterResult {
	if unsure && !l.dirty && op.Kind == OpAdd && !l.state.Expires && l.state.Value == op.Value {
		// The replica may show this very addition. The caller must still see that it was the
		// first, or it would never set an expiry.
		l.state = CounterState{}
	}
	l.roll(now)
	if op.MaxLife == 0 || op.MaxLife > LocalLife {
		op.MaxLife = LocalLife
	}
	var r CounterResult
	l.state, r = op.Apply(l.state, now)
	if op.Kind != OpGet {
		l.record(&op, &r, now, unsure)
	}
	l.database = op.Database
	return r
}

// record notes what op has changed.
func (l *LocalCounter) record(op *CounterOp, r *CounterResult, now int64, unsure bool) {
	l.dirty = true
	switch {
	case op.Kind == OpDelete, op.Kind != OpThrottle && r.Applied && r.TTL == MissingCounter:
		*l = LocalCounter{flags: replaces, dirty: true}
	case op.Kind == OpExpire && !r.Existed:
		l.NoteExpiry(op, now) // the owner may have the counter
	case !r.Applied:
	case op.Kind == OpSet:
		l.initial = op.Value
		l.added = 0
		l.unsure = 0
		if op.Flags&IfMissing == 0 {
			l.flags = replaces
		}
	case op.Kind == OpAdd:
		l.add(r.Value-r.Before, 0, unsure)
	case op.Kind == OpThrottle:
		l.add(op.Value, drains, unsure)
	}
	switch {
	case l.state.Expires:
		l.expiry = l.state.End
	case l.state.End != 0 && (op.Expiry.When == ExpireNever || l.expiry <= now/nsPerMs):
		l.expiry = 0 // it was that of an earlier counter
	}
}

// add records an addition. kind is drains for a throttle's ns, which do not mix with units.
func (l *LocalCounter) add(n int64, kind OpFlags, unsure bool) {
	if l.flags&drains != kind {
		l.flags = l.flags&^drains | kind
		l.added = 0
		l.unsure = 0
	}
	l.added, _ = addClamped(l.added, n)
	if unsure {
		l.unsure, _ = addClamped(l.unsure, n)
	}
}

// Discount records that the owner has applied op, whose caller was answered otherwise. r is
// the owner's answer, and asked is when op was sent.
func (l *LocalCounter) Discount(op CounterOp, r CounterResult, asked, now int64) {
	if r.TTL >= 0 {
		r.TTL = max(r.TTL-(now-asked)/nsPerMs, 0)
	}
	if !r.Applied || r.TTL == 0 || r.TTL == MissingCounter || (op.Kind != OpAdd && op.Kind != OpThrottle) || l.flags&replaces != 0 {
		return
	}
	n := r.Value - r.Before
	kind := OpFlags(0)
	if op.Kind == OpThrottle {
		n = op.Value
		kind = drains
	}
	l.Refresh(r, now)
	l.add(-n, kind, l.unsure != 0)
	l.dirty = true
}

// NoteExpiry takes over the expiry of an op that did not find the counter, so that the additions
// here do not reach the owner without one.
func (l *LocalCounter) NoteExpiry(op *CounterOp, now int64) {
	if op.Kind != OpExpire || op.Expiry.When == KeepExpiry || op.Expiry.When == ExpireNever || op.Flags&(IfExpiry|IfLater) != 0 || l.state.Expires {
		return
	}
	l.expiry = max(op.Expiry.end(now), 1)
	l.dirty = true
	if l.state.End != 0 {
		l.state.End = l.expiry
		l.state.Expires = true
	}
}

// Pending returns the operation that tells the owner what happened here, or false if there is
// nothing to tell.
func (l *LocalCounter) Pending(now int64) (CounterOp, bool) {
	var expiry Expiry
	if l.expiry != 0 {
		expiry = Expiry{ExpireAt, l.expiry}
	}
	switch {
	case !l.dirty:
		return CounterOp{}, false
	case l.state.exists(now):
		return CounterOp{Kind: OpMerge, Database: l.database, Flags: l.flags, Value: l.added, Min: l.initial, Expiry: expiry}, true
	case l.state.End == 0 && l.flags&replaces != 0:
		return CounterOp{Kind: OpDelete}, true
	}
	return CounterOp{Kind: OpExpire, Flags: IfNoExpiry, Expiry: expiry}, l.expiry != 0 && l.flags&drains == 0
}

// merge adds Value to the counter, which starts from Min if it is missing. An expiry that the
// owner has set stays: the other node may have taken the counter for a new one.
func (op *CounterOp) merge(s CounterState, now int64) CounterState {
	end := op.Expiry.end(now)
	if op.Flags&replaces != 0 {
		s = CounterState{}
	}
	if op.Flags&drains != 0 {
		undrained := min(max(end-now/nsPerMs, 0), maxDebtMillis) * nsPerMs
		debt, _ := addClamped(s.debt(now), min(op.Value, undrained))
		return withDebt(debt, now)
	}
	if s.End == 0 && op.Value == 0 && op.Min == 0 && op.Flags&replaces == 0 && op.Expiry.When == KeepExpiry {
		return s
	}
	if s.End == 0 {
		s = CounterState{Value: op.Min, End: now/nsPerMs + LocalLife}
	}
	if end > now/nsPerMs { // or the additions belong to a window that has ended
		s.Value, _ = addClamped(s.Value, op.Value)
	}
	if op.Expiry.When == ExpireAt && !s.Expires {
		s.End = end
		s.Expires = true
	}
	return s
}

// maxDebtMillis is the most ms that fit in an int64 of ns.
const maxDebtMillis = (1<<63 - 1) / nsPerMs
