package httpapi

// Test helpers that package httpapi_test shares with this package's own tests.
var (
	Serve      = serve
	NewAddress = newAddress
	NewSink    = newSink
)
