package takeover

// Of returns the shares of all keys, from 0 to 1, that a *murmurate.Node decides in place of
// unreachable owners, by the owner's name. The root package sets it.
var Of func(node any) map[string]float64
