package config

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"
)

// PEM holds the validated contents of the files in a tls group, as read by [Load]. It is
// zero if the group names no files.
type PEM struct{ Cert, Key, CA []byte }

// ServerPEM returns the certificates of http.tls, with client_ca as CA. A Config that is
// not from [Load] has none.
func (c *Config) ServerPEM() PEM { return c.serverPEM }

// GRPCClientCA returns the content of the file that grpc.client_ca names, or nil. A Config that
// is not from [Load] has none.
func (c *Config) GRPCClientCA() []byte { return c.grpcClientCA }

// PeerPEM returns the certificates of cluster.tls, for peer connections. A Config that is
// not from [Load] has none.
func (c *Config) PeerPEM() PEM { return c.peerPEM }

// validity is the period in which the certificates of one file are valid.
type validity struct {
	path     string // of the setting
	file     string
	from, to time.Time
	place    Fault // of path, without a detail
}

// CertificateWarnings returns a warning for each certificate file that has expired or is
// not yet valid at now, with the location of its setting.
func (c *Config) CertificateWarnings(now time.Time) []Fault {
	var warnings []Fault
	for _, v := range c.validities {
		w := v.place
		switch {
		case now.Before(v.from):
			w.Detail = fmt.Sprintf("%s is not valid before %s: connections will fail until then; check the system clock",
				v.file, v.from.UTC().Format(time.RFC3339))
		case now.After(v.to):
			w.Detail = fmt.Sprintf("%s has expired at %s: connections will fail; replace it",
				v.file, v.to.UTC().Format(time.RFC3339))
		default:
			continue
		}
		warnings = append(warnings, w)
	}
	return warnings
}

// WithCertificates returns a copy of c with its certificate files read again. ok is false
// if they are invalid.
func (c *Config) WithCertificates() (renewed *Config, ok bool) {
	loadConsistently(func(f *files) {
		next := *c
		next.validities = nil
		v := &validator{Config: &next, origin: origins(&document{}, nil), files: f}
		v.certificates()
		renewed = &next
		ok = len(v.problems) == 0
		if !ok {
			return
		}
		for i := range next.validities {
			next.validities[i].place = c.validities[i].place // of the same settings
		}
	})
	return renewed, ok
}

// certificates reads and validates the files of every tls group.
func (v *validator) certificates() {
	server := v.HTTP.TLS
	peer := v.Cluster.TLS
	v.serverPEM = v.pem("http.tls", server.Cert, server.Key)
	v.serverPEM.CA = v.authorities("http.tls.client_ca", server.ClientCA)
	v.grpcClientCA = v.authorities(grpcClientCAPath, v.GRPC.ClientCA)
	v.peerPEM = v.pem("cluster.tls", peer.Cert, peer.Key)
	v.peerPEM.CA = v.authorities("cluster.tls.ca", peer.CA)
	xds := v.GRPC.XDS.TLS
	v.pem("grpc.xds.tls", xds.Cert, xds.Key)
	v.authorities("grpc.xds.tls.ca", xds.CA)
}

// pem reads and validates the files that the settings cert and key of group name.
func (v *validator) pem(group, cert, key string) PEM {
	p := PEM{Cert: v.read(group+".cert", cert), Key: v.read(group+".key", key)}
	if p.Cert == nil || p.Key == nil {
		return PEM{}
	}
	pair, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		v.report(group+".cert", "%s does not match the key in %s: %v", cert, key, err)
		return PEM{}
	}
	v.validities = append(v.validities, validity{path: group + ".cert", file: cert, from: pair.Leaf.NotBefore, to: pair.Leaf.NotAfter})
	return p
}

// authorities reads a file of CA certificates, and reports an error if it has none. The
// file counts as valid from the earliest start to the latest expiry among them.
func (v *validator) authorities(path, file string) []byte {
	data := v.read(path, file)
	if data == nil {
		return nil
	}
	list := certificatesIn(data)
	if len(list) == 0 {
		v.report(path, "%s contains no PEM certificate", file)
		return nil
	}
	all := validity{path: path, file: file, from: list[0].NotBefore, to: list[0].NotAfter}
	for _, c := range list[1:] {
		if c.NotBefore.Before(all.from) {
			all.from = c.NotBefore
		}
		if c.NotAfter.After(all.to) {
			all.to = c.NotAfter
		}
	}
	v.validities = append(v.validities, all)
	return data
}

// certificatesIn returns the certificates that an x509.CertPool would take from data.
func certificatesIn(data []byte) []*x509.Certificate {
	var list []*x509.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" || len(block.Headers) != 0 {
			continue
		}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			list = append(list, c)
		}
	}
	return list
}

// read returns the content of file. It returns nil if file is empty, or after reporting
// an error at path.
func (v *validator) read(path, file string) []byte {
	if file == "" {
		return nil
	}
	data, err := v.files.read(file)
	if err != nil {
		v.report(path, "the file %s %v", file, err)
	}
	return data
}
