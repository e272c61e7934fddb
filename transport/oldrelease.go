package transport

import (
	"fmt"
	"sync"
)

// oldReleases refuses the peers that speak minProtocol, but are older than release 0.7. Their hello
// does not show that, so it remembers the processes whose messages have shown it.
type oldReleases struct {
	isTooOld func(message []byte) bool // see ServerOptions.IsTooOld
	// most bounds known. A process that is forgotten is refused again at its next message.
	most int

	mu    sync.Mutex
	known map[Identity]bool
}

// checkHello returns a refusal if the peer is known to be too old, or else nil.
func (o *oldReleases) checkHello(peer *hello) *refusal {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.known[peer.Identity] {
		return refuseOldRelease(peer)
	}
	return nil
}

// checkMessage returns an error if a message shows that its sender is too old.
func (o *oldReleases) checkMessage(peer *hello, message []byte) error {
	if peer.max > minProtocol || o.isTooOld == nil || !o.isTooOld(message) {
		return nil
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.known) >= o.most {
		clear(o.known)
	}
	o.known[peer.Identity] = true
	return refuseOldRelease(peer)
}

func refuseOldRelease(peer *hello) *refusal {
	return &refusal{reason: reasonVersion, detail: fmt.Sprintf(
		"%q (version %q) runs release 0.6 or earlier, which cannot join this cluster: %s", peer.ID, peer.Version, upgradeAdvice)}
}
