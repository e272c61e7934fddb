package limiter

// NotApplied ends the error of a call that has certainly changed no durable count. The Go, npm and Python
// clients look for this text, also in the answers of release 0.7, before they ask another node.
const NotApplied = "this attempt changed no durable count"
