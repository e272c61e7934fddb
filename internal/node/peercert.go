package node

import (
	"crypto/x509"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/transport"
)

// This file replaces a node's peer certificates, unless that would cut the node off.
//
// Open connections outlast their certificates, so a bad one would go unnoticed until some node restarts.
// [replaceCertificates] therefore judges the node's certificate as a peer with the same authorities would. It cannot
// know which authorities the peers really have.

// issuerSkew is how far the clock of a certificate's issuer may be ahead. A reload that has failed is not
// repeated, so a certificate that is about to become valid must pass.
const issuerSkew = 5 * time.Minute

// replaceCertificates is loaded.Replace, but keeps a valid certificate if the new one is not valid.
func replaceCertificates(loaded *transport.Certificates, cert, key, ca []byte) error {
	next := new(transport.Certificates)
	if err := next.Replace(cert, key, ca); err != nil {
		return err
	}
	now := time.Now()
	err := verify(next, now)
	invalid := err != nil && verify(next, now.Add(issuerSkew)) != nil
	if invalid && verify(loaded, now) == nil {
		return fmt.Errorf("peers would reject the new peer certificate, so the loaded one stays in use: %w; "+
			"give cluster.tls.cert a current certificate for server and client use, from an authority in cluster.tls.ca; "+
			"to replace the authority, list both until all nodes have new certificates", err)
	}
	return loaded.Replace(cert, key, ca)
}

// verify returns why c's own authorities would reject its certificate at either end of a connection.
func verify(c *transport.Certificates, at time.Time) error {
	config, err := c.TLS().GetConfigForClient(nil)
	if err != nil {
		return err
	}
	var chain []*x509.Certificate
	for _, der := range config.Certificates[0].Certificate {
		parsed, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		chain = append(chain, parsed)
	}

	options := x509.VerifyOptions{Roots: config.ClientCAs, Intermediates: x509.NewCertPool(), CurrentTime: at}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	// Verify is content with any one of the usages that it is given.
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options.KeyUsages = []x509.ExtKeyUsage{usage}
		if _, err := chain[0].Verify(options); err != nil {
			return err
		}
	}
	return nil
}
