package replication

// Releases 0.5 and 0.6 cannot run in one cluster with this one. They announce the same protocol
// versions as release 0.7, so only what their drivers send tells them apart.

// retiredCapabilities are the capability bits that release 0.7 no longer sets.
const retiredCapabilities = 1<<5 - 1

// isTooOld reports whether an answer, which may be decoded only in part, is from release 0.5 or 0.6.
func (a *answer) isTooOld() bool { return a.Capabilities&retiredCapabilities != 0 }

// IsTooOld reports whether a transport message is from release 0.5 or 0.6, whose headers end too early.
func IsTooOld(message []byte) bool {
	// In every release, an empty header begins a message that is not for the driver.
	isForDriver := len(message) > 0 && message[0] != 0
	return isForDriver && !decode(message, new(header).code)
}
