package limiter

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Align says where the windows of a [FixedWindow] or [Quota] begin. Its values are part of
// the peer protocol. The zero value is AlignEpoch.
type Align uint8

const (
	// AlignEpoch begins windows at multiples of the period since the Unix epoch.
	AlignEpoch Align = iota
	// AlignCalendar begins windows with the minute, hour, day, week, month,
	// quarter or year of a time zone.
	AlignCalendar
	// AlignFirst begins a window with the first admitted call.
	AlignFirst
)

// Calendar is the length of a calendar-aligned window, or zero for other alignments. Its
// values are part of the peer protocol.
type Calendar uint8

// Calendar periods.
const (
	Minute Calendar = 1 + iota
	Hour
	Day
	Week  // starts on the weekday Limit.Anchor
	Month // starts on the day Limit.Anchor
	Year
	// Lifetime is the single window of a [Quota] that never resets. Raising its Count is a top-up.
	// The waits in a [Result] run until [LifetimeEnd], and its Period has no effect.
	Lifetime
	// Quarter starts in January, April, July and October, on the day Limit.Anchor.
	Quarter
)

// LifetimeEnd is the [Window.End] of a [Lifetime]: the last instant of a table's clock, in 2116.
const LifetimeEnd int64 = maxClock

// Bounds on the fields of a [Limit].
const (
	MinPeriod   = time.Millisecond
	MaxPeriod   = 366 * 24 * time.Hour
	MaxCount    = 1_000_000_000_000_000
	MaxLogCount = 10_000         // largest Count at which a SlidingLog is exact
	MaxHolders  = 10_000         // largest Count of a Concurrency limit
	MaxTTL      = 24 * time.Hour // longest Period of a Concurrency limit
)

// DefaultTTL is the Period of a configured [Concurrency] limit that sets no TTL.
const DefaultTTL = 30 * time.Second

// Limit allows a key to spend Count units per Period. It is sent with every check, so the
// node that owns the key needs no policies.
//
// A Limit must not be modified once it is shared.
type Limit struct {
	// Name distinguishes the limits of one policy. It is part of the counter's identity,
	// unless Counter is set.
	Name string
	// Algorithm says how units are counted. Required.
	Algorithm Algorithm
	// Count is the number of units per Period, from 0 to MaxCount. For Concurrency it is
	// the number of slots. A Count of 0 denies every call, unless the limit is Soft.
	Count int64
	// Period is the interval that Count applies to, from MinPeriod to MaxPeriod. For a
	// calendar window it is the nominal length (a month is 30 days, a quarter 90, a year 365). For
	// Concurrency it is the longest TTL that a holder may ask for, up to MaxTTL.
	Period time.Duration
	// Burst is the capacity of a token bucket, where 0 means Count, or the number of units
	// that may wait in a leaky bucket. It must be 0 for other algorithms.
	Burst int64
	// Align says where the windows of a FixedWindow or Quota begin.
	Align Align
	// Calendar is the length of a calendar window. It is set if and only if Align is
	// AlignCalendar.
	Calendar Calendar
	// Zone is the time zone of a calendar window. Nil means UTC.
	Zone *time.Location
	// Anchor is the day, 1 to 31, on which a calendar month or quarter begins, or the last
	// day in a shorter month. For a week it is 1 (Monday) to 7. Zero means 1. It must be 0 for
	// other windows. After a change, an open window keeps its end, and the next ends on the new day.
	//
	// A policy sets a larger, opaque value for a request that supplies a billing cycle. That value
	// alone says where windows begin, whatever Zone and StartsAt are.
	Anchor int
	// Unit labels what Count counts, and does not affect decisions. It must be Requests for
	// Concurrency.
	Unit Unit
	// Durable makes the counter survive a crash: a charge is on disk before the call is
	// answered. It requires FixedWindow or Quota, and a node with a data directory. A Quota in a
	// policy is durable unless it has InMemory.
	//
	// While the key's owner is unreachable, a check of a hard durable limit is denied by default.
	// With on_unreachable: share, a node instead admits checks from its share of the limit,
	// writes them to its own disk, and charges the owner later. That is the default if all
	// durable limits of the policy are Soft, unless it has on_cut: conserve.
	Durable bool
	// InMemory says that a Quota need not be durable, so that a crash may reset it. It is what
	// durable: false says in a file. A Quota needs it on a node without a data directory, and when
	// a check brings it. It has no effect on other algorithms, or beside Durable.
	InMemory bool `json:",omitzero" valuehash:"-"`
	// Counter takes the place of Name in the counter's identity. Set it to the former
	// name of a limit that is renamed, to keep its counts.
	Counter string
	// UnitName is the lower-case ISO 4217 code of a Money limit, or the label of a Custom unit.
	// It must be empty for other units. A currency is part of the counter's identity.
	UnitName string
	// StartsAt is the local time of day, in whole minutes, at which a calendar day, week, month,
	// quarter or year begins. If the clocks skip that time, the window begins when they do.
	StartsAt time.Duration
	// NotifyAt lists the percentages of Count that [Result.Crossed] reports. It requires
	// FixedWindow or Quota.
	NotifyAt Thresholds
	// Soft makes the limit admit and count every call; see [Result.Excess]. It requires
	// FixedWindow or Quota.
	Soft bool
	// SpillTo names another limit of the same policy, which is charged only what this limit has no
	// room for. Both must be durable quotas of one unit. A node applies it; [Table.Do] ignores it.
	SpillTo string
}

// Errors from [Limit.Validate]. Each begins with the name of the field.
var (
	errAlgorithm = errors.New("algorithm: must be one of " + algorithmNames())
	errCount     = fmt.Errorf("count: must be 0 to %d", int64(MaxCount))
	errHolders   = fmt.Errorf("count: must be at most %d in a concurrency limit, which remembers every holder", MaxHolders)
	errTTL       = fmt.Errorf("ttl: must be %v to %d hours", MinPeriod, MaxTTL/time.Hour)
	errPeriod    = fmt.Errorf("period: must be %v to %d days", MinPeriod, MaxPeriod/(24*time.Hour))
	errBurst     = fmt.Errorf("burst: must be 0 to %d", int64(MaxCount))
	errNoBurst   = errors.New("burst: only token_bucket and leaky_bucket have a burst")
	errAlign     = errors.New("align: only fixed_window and quota have windows to align")
	errCalendar  = errors.New("align: a calendar window needs a calendar period (minute, hour, day, week, month, quarter, year), and only a calendar window has one")
	errZone      = errors.New("timezone: only a calendar window has a time zone")
	errUnit      = fmt.Errorf("unit: must be one of %v, a currency or a label", UnitNames())
	errNoUnit    = errors.New("unit: a concurrency limit counts requests, and nothing else")
	errDurable   = errors.New("durable: only fixed_window and quota can be durable")
	errAnchor    = errors.New("anchor: must be a day from 1 to 31, and only calendar weeks, months and quarters have one")
	errWeekday   = errors.New("anchor: must be a weekday from 1 (Monday) to 7 (Sunday) in a calendar week")
	errUnitName  = fmt.Errorf("unit: Money needs a UnitName of three lower-case letters, Custom one of 1 to %d bytes, and other units have none", maxUnitName)
	errMoney     = errors.New("unit: a sliding_log cannot count money; use sliding_window")
	errLifetime  = errors.New("period: only a quota can last a lifetime")
	errStartsAt  = errors.New("starts_at: must be a time from 00:00 to 23:59 in whole minutes, and only calendar days, weeks, months, quarters and years have one")
	errSoft      = errors.New("soft: only fixed_window and quota can be soft")
	errNoNotify  = errors.New("notify_at: only fixed_window and quota have thresholds")
	errNotifyAt  = fmt.Errorf("notify_at: must be ascending percentages from 1 to 100, or to %d in a soft limit: to go above 100, add soft=true (soft: true in YAML)", maxPercent)
)

// Validate returns nil if l is valid. Otherwise it returns all errors joined, each
// beginning with the name of the field.
func (l *Limit) Validate() error {
	var errs []error
	check := func(ok bool, err error) {
		if !ok {
			errs = append(errs, err)
		}
	}

	check(l.Algorithm.known(), errAlgorithm)
	check(l.Count >= 0 && l.Count <= MaxCount, errCount)
	if l.Algorithm == Concurrency {
		check(l.Count <= MaxHolders, errHolders)
		check(l.Period >= MinPeriod && l.Period <= MaxTTL, errTTL)
	} else {
		check(l.Period >= MinPeriod && l.Period <= MaxPeriod, errPeriod)
	}

	check(l.Burst >= 0 && l.Burst <= MaxCount, errBurst)
	check(l.Burst == 0 || l.Algorithm.isBucket(), errNoBurst)

	check(l.Align == AlignEpoch || (l.Algorithm.Windowed() && l.Align <= AlignFirst), errAlign)
	calendarSuitsAlign := (l.Align == AlignCalendar) == (l.Calendar != 0)
	check(calendarSuitsAlign && l.Calendar <= Quarter, errCalendar)
	check(l.Calendar != Lifetime || l.Algorithm == Quota, errLifetime)
	check(l.Zone == nil || l.Align == AlignCalendar, errZone)

	countsDays := l.Calendar >= Day && l.Calendar != Lifetime
	switch {
	case IsCycle(l.Anchor):
		check(countsDays, errAnchor)
		check(l.Calendar != Week || AnchorDay(l.Anchor) <= 7, errWeekday)
	case l.Calendar == Week:
		check(l.Anchor >= 0 && l.Anchor <= 7, errWeekday)
	case l.Anchor != 0:
		countsMonths := l.Calendar == Month || l.Calendar == Quarter
		check(countsMonths && l.Anchor >= 1 && l.Anchor <= 31, errAnchor)
	}
	if l.StartsAt != 0 {
		isMinuteOfDay := l.StartsAt == l.timeOfDay().Truncate(time.Minute)
		check(countsDays && isMinuteOfDay, errStartsAt)
	}

	check(l.Unit <= Custom && l.Unit != ConcurrentRequests, errUnit)
	check(l.hasValidUnitName(), errUnitName)
	check(l.Unit != Money || l.Algorithm != SlidingLog, errMoney)
	check(l.Unit == Requests || l.Algorithm != Concurrency, errNoUnit)

	check(!l.Durable || l.Algorithm.Windowed(), errDurable)
	check(!l.Soft || l.Algorithm.Windowed(), errSoft)
	if l.NotifyAt != (Thresholds{}) {
		check(l.Algorithm.Windowed(), errNoNotify)
		check(l.NotifyAt.valid(l.Soft), errNotifyAt)
	}
	return errors.Join(errs...)
}

// Billed reports whether l's usage stands for money: l is Soft, counts [Money] or lasts a
// [Lifetime]. Such a limit is never charged in advance, as by a token loan or a reservation on
// disk.
func (l *Limit) Billed() bool { return l.Soft || l.Unit == Money || l.Calendar == Lifetime }

// Capacity returns the most units that l can admit at once. A call that costs more is
// always denied, unless l is Soft. The capacity is 0 if Count is 0.
func (l *Limit) Capacity() int64 {
	switch algorithm := l.Algorithm.Properties(); {
	case l.Count == 0:
		return 0
	case algorithm.Queues:
		return l.Burst + 1
	case algorithm.Bucket && l.Burst > 0:
		return l.Burst
	}
	return l.Count
}

// Tag returns a hash that identifies l among the limits of a subject. It covers Counter or
// Name, the algorithm, the period, Calendar and any currency. It excludes Count, Burst and the
// TTL of a [Concurrency] limit, so changing those keeps the counter.
func (l *Limit) Tag() uint64 {
	period := l.Period
	if l.Algorithm == Concurrency || l.Calendar == Lifetime {
		period = 0
	}

	var b [128]byte
	buf := append(b[:0], byte(l.Algorithm), byte(l.Calendar))
	buf = binary.LittleEndian.AppendUint64(buf, uint64(period))
	buf = append(buf, cmp.Or(l.Counter, l.Name)...)
	if l.Unit == Money {
		buf = append(buf, 0) // separates the name from the currency
		buf = append(buf, l.UnitName...)
	}
	return xxhash.Sum64(buf)
}
