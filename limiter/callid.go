package limiter

// CallID identifies a call and its repeats on one subject. The zero value is no ID.
type CallID struct{ Hi, Lo uint64 }
