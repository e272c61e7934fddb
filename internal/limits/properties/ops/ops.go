package ops

// Properties describes an operation. All are false for an unknown one.
type Properties struct {
	// Asks is set for a new request, which the limits may deny.
	Asks bool
	// Charges is set if an admitted call is charged its costs.
	Charges bool
	// Confirms is set if the call turns a hold into a charge.
	Confirms bool
	// Occupies is set if the call gives concurrency slots to a lease.
	Occupies bool
	// Corrects is set if the call changes an earlier charge.
	Corrects bool
	// Writes is set if the call can change a durable count.
	Writes bool
	// Repeatable is set if the call leaves nothing lasting behind, so that it can be sent twice.
	Repeatable bool
	// NeedsHold and NeedsLease say which IDs the call must have.
	NeedsHold, NeedsLease bool
}

// These repeat the values of limiter.Op, which never change. Package limiter imports this one.
const (
	take = iota
	peek
	reset
	hold
	confirm
	cancel
	acquire
	renew
	release
	occupy
	settle
	update
	refund
	pause
	execute
	adjust
)

// table has a row for every byte, so that a lookup needs no bounds check.
var table = [256]Properties{
	take:    {Asks: true, Charges: true, Writes: true},
	peek:    {Repeatable: true},
	reset:   {Writes: true},
	hold:    {Asks: true, Repeatable: true, NeedsHold: true},
	confirm: {Charges: true, Confirms: true, Writes: true, NeedsHold: true},
	cancel:  {NeedsHold: true},
	acquire: {Asks: true, Charges: true, Occupies: true, Writes: true, NeedsLease: true},
	renew:   {NeedsLease: true},
	release: {NeedsLease: true},
	occupy:  {Charges: true, Confirms: true, Occupies: true, Writes: true, NeedsHold: true, NeedsLease: true},
	settle:  {Corrects: true, Writes: true},
	update:  {},
	refund:  {Corrects: true, Writes: true},
	pause:   {},
	execute: {},
	adjust:  {Corrects: true, Writes: true},
}

// Of returns the properties of a limiter.Op. They are read-only.
func Of[Op ~uint8](op Op) *Properties { return &table[op] }
