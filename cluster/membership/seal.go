package membership

import "crypto/rand"

// Seal encrypts gossip from now on with a key that no other node has, so that none can join.
// It is for a membership without Options.GossipKey, and cannot be undone.
func (m *Membership) Seal() {
	m.sealed.Store(true)
	key := make([]byte, 32)
	_, _ = rand.Read(key)     // it never fails
	_ = m.keyring.AddKey(key) // the length is valid, and the first key of a ring is its primary one
}
