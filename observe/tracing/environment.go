package tracing

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	tracesPath     = "/v1/traces"
	defaultTimeout = 10 * time.Second
)

// collector says where and how spans are sent.
type collector struct {
	url     *url.URL
	header  http.Header
	gzip    bool
	timeout time.Duration // for one batch, retries included
	tls     *tls.Config
}

// environment is a list of NAME=VALUE, with the variables of the OTLP exporter
// specification. Errors do not quote values that may hold credentials.
type environment []string

func (e environment) get(name string) string {
	for _, entry := range slices.Backward(e) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// exporter returns a variable of the exporter. The one for traces takes precedence.
func (e environment) exporter(name string) string {
	return cmp.Or(e.get("OTEL_EXPORTER_OTLP_TRACES_"+name), e.get("OTEL_EXPORTER_OTLP_"+name))
}

func (e environment) disabled() bool {
	exporters := strings.ToLower(e.get("OTEL_TRACES_EXPORTER"))
	return strings.EqualFold(e.get("OTEL_SDK_DISABLED"), "true") || (exporters != "" && !strings.Contains(exporters, "otlp"))
}

// collector reads the variables. A non-empty endpoint replaces theirs.
func (e environment) collector(endpoint string) (*collector, error) {
	c := &collector{timeout: defaultTimeout}
	var errs [3]error
	c.url, errs[0] = e.url(endpoint)
	c.header, errs[1] = e.header()
	c.tls, errs[2] = e.tls()
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	switch compression := strings.ToLower(e.exporter("COMPRESSION")); compression {
	case "", "none":
	case "gzip":
		c.gzip = true
	default:
		return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_COMPRESSION must be gzip or none, got %q", compression)
	}
	if timeout := e.exporter("TIMEOUT"); timeout != "" {
		ms, err := strconv.ParseUint(timeout, 10, 31)
		if err != nil {
			return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_TIMEOUT must be a number of milliseconds, got %q", timeout)
		}
		c.timeout = cmp.Or(time.Duration(ms)*time.Millisecond, defaultTimeout)
	}
	return c, nil
}

func (e environment) url(endpoint string) (*url.URL, error) {
	if endpoint == "" && strings.EqualFold(e.exporter("PROTOCOL"), "grpc") {
		return nil, errors.New("OTEL_EXPORTER_OTLP_PROTOCOL is grpc, which is not supported: set tracing.endpoint to the collector's HTTP port, usually 4318")
	}
	u, err := url.Parse(cmp.Or(endpoint, e.exporter("ENDPOINT")))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return nil, errors.New("OTEL_EXPORTER_OTLP_ENDPOINT must be an http or https URL, such as http://collector:4318")
	}
	if whole := endpoint == "" && e.get("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != ""; !whole && !strings.HasSuffix(u.Path, tracesPath) {
		u = u.JoinPath(tracesPath)
	}
	return u, nil
}

func (e environment) header() (http.Header, error) {
	header := make(http.Header)
	for pair := range strings.SplitSeq(e.exporter("HEADERS"), ",") {
		pair = strings.TrimSpace(pair)
		if pair == "" {
			continue
		}
		name, encoded, ok := strings.Cut(pair, "=")
		value, err := url.PathUnescape(strings.TrimSpace(encoded))
		name = strings.TrimSpace(name)
		if !ok || err != nil || name == "" || strings.ContainsAny(name, ": ") {
			return nil, errors.New("OTEL_EXPORTER_OTLP_HEADERS must be NAME=VALUE pairs between commas, with percent-encoded values")
		}
		header.Set(name, value)
	}
	return header, nil
}

func (e environment) tls() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if file := e.exporter("CERTIFICATE"); file != "" {
		pem, err := os.ReadFile(file) //nolint:gosec // the operator names the file
		if err != nil {
			return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_CERTIFICATE: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_CERTIFICATE: %s has no PEM certificate", file)
		}
	}
	cert := e.exporter("CLIENT_CERTIFICATE")
	key := e.exporter("CLIENT_KEY")
	if cert != "" || key != "" {
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and OTEL_EXPORTER_OTLP_CLIENT_KEY: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
