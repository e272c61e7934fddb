package limiter

// Adjustment is what a Adjust changes. It is read-only.
type Adjustment struct {
	// Units has what to add to each limit of the call. It is negative to subtract.
	Units []int64
	// Digest identifies the costs as the caller gave them. Unlike Units, it survives a change of prices.
	Digest uint64
	// Guessed has a bit for each limit whose count may not be the key's.
	Guessed uint64
	// Survey is set if the call changes nothing, and asks what the owner knows. A result is then Repeated
	// if the ID is known, and Allowed if the key has ever used the limit. Its Limit is the count that
	// last applied, or UnknownCount.
	Survey bool
	// Transfer, if not nil, makes the call a step of that. It changes the meaning of Units and of the results.
	Transfer *Transfer
}

// UnknownCount stands for a count that no call has told the owner.
const UnknownCount = -1
