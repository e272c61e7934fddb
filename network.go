package murmurate

// SetCertificates replaces the certificates that Options.TLS named: the node's own, its key, and
// the authorities of its peers, all in PEM. New peer connections use them, and open ones stay open.
//
// To change the authority, first add the new one to ca on every node, then replace the
// certificates, and then remove the old one from ca.
//
// It returns an error, and changes nothing, if the node was started without Options.TLS or the
// arguments are not a valid set. While the certificate in use is valid, it also refuses one that
// has expired, or that no authority in ca has issued.
func (n *Node) SetCertificates(cert, key, ca []byte) error {
	return n.impl().SetCertificates(cert, key, ca)
}
