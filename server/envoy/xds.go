package envoy

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/server/envoy/xds"
)

func (s *service) openXDS() (err error) {
	x := &s.cfg.GRPC.XDS
	o := xds.Options{
		Address: x.Address, NodeID: x.NodeID, NodeMetadata: x.NodeMetadata, Headers: parseHeaders(x.Headers),
		Rules: s.ruleOptions(), Apply: s.setRules, Log: s.log,
	}
	if x.TLS != (config.ClientTLS{}) {
		o.TLS = s.xdsTLS
	}
	s.xds, err = xds.New(o)
	return err
}

// parseHeaders reads NAME:VALUE,NAME:VALUE, which package config has checked.
func parseHeaders(text string) map[string]string {
	headers := make(map[string]string)
	for pair := range strings.SplitSeq(text, ",") {
		if name, value, ok := strings.Cut(pair, ":"); ok {
			headers[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}
	return headers
}

// xdsTLS reads the files for each connection, so that it uses renewed certificates. If one
// cannot be read, the handshake fails and the client tries again.
func (s *service) xdsTLS() *tls.Config {
	files := &s.cfg.GRPC.XDS.TLS
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: files.ServerName}
	if files.Cert != "" {
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
			if err != nil {
				return nil, fmt.Errorf("grpc.xds.tls: %w", err)
			}
			return &pair, nil
		}
	}
	if files.CA != "" {
		authorities, err := os.ReadFile(files.CA)
		if err != nil {
			s.log.Error("cannot read grpc.xds.tls.ca", "error", err)
		}
		c.RootCAs = x509.NewCertPool() // an empty pool trusts nobody
		c.RootCAs.AppendCertsFromPEM(authorities)
	}
	return c
}

func xdsSamples(status xds.Status) []observe.Sample {
	connected := observe.Sample{Name: "murmurate_xds_connected", Help: "1 if a stream to the xDS server is open."}
	if status.Connected {
		connected.Value = 1
	}
	updates := func(result string, n uint64) observe.Sample {
		return observe.Sample{
			Name: "murmurate_xds_updates_total", Help: "Sets of rules from the xDS server, by result (accepted or rejected).",
			Counter: true, Label: "result", LabelValue: result, Value: float64(n),
		}
	}
	return []observe.Sample{connected, updates("accepted", status.Accepted), updates("rejected", status.Rejected)}
}
