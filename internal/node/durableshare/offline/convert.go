package offline

import (
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/limiter"
)

// Release 0.3 wrote these records. The first write replaces all of them at once. Their numbers
// have 64 bits, little-endian.
//
//	counter: subject (2), tag, algorithm -> units, end of the period
//	entry:   subject (2), ID (2)         -> flags (1 byte), number (2), and for each limit:
//	         tag, cost, what a settlement has added, end of the period, and the limit
const (
	kindOldCounter = 'c'
	kindOldEntry   = 'e'
	// kindOldPlanEntry is an entry with a limit for which transport.LimitFeature names a feature.
	kindOldPlanEntry = 'p'
)

// The flags of an old entry.
const (
	oldHasReceipt = 1 << iota
	oldSettled
	oldDelivered
	oldHasCallID
)

// convertEntry adds the check and the settlement of an old entry, as far as they are pending.
func (m *Machine) convertEntry(now limiter.Instant, key, value *codec.Reader) {
	call := &limiter.Call{Subject: readPair(key)}
	id := readPair(key)
	flags := value.Uint8()
	number := limiter.UnpackBatchNumber(readPair(value))
	if flags&oldHasReceipt != 0 {
		call.Receipt = id
	}
	if flags&oldHasCallID != 0 {
		call.ID = id
	}
	var estimates, differences []usage
	var highest int64
	for len(value.Rest) > 0 {
		c := limiter.Charge{Tag: value.Uint64(), Cost: int64(value.Uint64())}
		difference := usage{units: int64(value.Uint64()), end: int64(value.Uint64())}
		c.Limit = storedcall.ReadLimit(value)
		call.Charges = append(call.Charges, c)
		estimates = append(estimates, usage{c.Cost, difference.end})
		differences = append(differences, difference)
		highest = max(highest, c.Cost)
	}
	if value.Bad {
		return
	}
	if flags&oldDelivered == 0 {
		check := m.newEntry(limiter.Confirm, call, now.Wall)
		check.call.Number = number
		check.usage = estimates
		m.submit(check)
	}
	if flags&oldSettled != 0 {
		settlement := m.newEntry(limiter.Settle, call, now.Wall)
		settlement.call.Charged = highest
		for i, difference := range differences {
			settlement.call.Charges[i].Cost = highest + difference.units
		}
		settlement.usage = differences
		m.submit(settlement)
	}
}

// convertCounter reads all that a share had admitted. The owner has counted what is not pending.
func (m *Machine) convertCounter(now limiter.Instant, key, value *codec.Reader) {
	id := readCounterID(key)
	counted := usage{units: int64(value.Uint64()), end: int64(value.Uint64())}
	if pending := m.spent[id]; pending.end == counted.end {
		counted.units -= pending.units
	}
	if counted.units > 0 {
		m.saveCount(id, count{usage: counted, heardAt: now.Wall})
	}
}
