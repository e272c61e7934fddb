package httpapi

// Test helpers that package httpapi_test shares with this package's own tests.
var (
	PauseOf    = pauseOf
	Configured = configured
	Serve      = serve
	NewAddress = newAddress
	NewSink    = newSink
)
