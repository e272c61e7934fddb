package limiter

// ShortRaise says that a limit of a check has its count from an override which expires before the period
// ends. That count covers the check, but not the usage from before the override.
type ShortRaise struct {
	// Tag identifies the limit.
	Tag uint64
	// Lasting is the count that applies afterwards, or UnknownCount.
	Lasting int64
}
