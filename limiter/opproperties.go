package limiter

// OpProperties describes an operation. All are false for an unknown one.
type OpProperties struct {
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

// opProperties has a row for every byte, so that a lookup needs no bounds check.
var opProperties = [256]OpProperties{
	Take:    {Asks: true, Charges: true, Writes: true},
	Peek:    {Repeatable: true},
	Reset:   {Writes: true},
	Hold:    {Asks: true, Repeatable: true, NeedsHold: true},
	Confirm: {Charges: true, Confirms: true, Writes: true, NeedsHold: true},
	Cancel:  {NeedsHold: true},
	Acquire: {Asks: true, Charges: true, Occupies: true, Writes: true, NeedsLease: true},
	Renew:   {NeedsLease: true},
	Release: {NeedsLease: true},
	Occupy:  {Charges: true, Confirms: true, Occupies: true, Writes: true, NeedsHold: true, NeedsLease: true},
	Settle:  {Corrects: true, Writes: true},
	Update:  {},
	Refund:  {Corrects: true, Writes: true},
	Pause:   {},
	Execute: {},
	Adjust:  {Corrects: true, Writes: true},
}

// Properties returns the properties of op. They are read-only. Code that treats a group of operations
// alike asks for the property that defines the group.
func (op Op) Properties() *OpProperties { return &opProperties[op] }
