package servertest

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/server"
)

const (
	// AnyPort is a free port on loopback.
	AnyPort = "127.0.0.1:0"
	// AdminToken is the server's admin token.
	AdminToken = "the-admin-token-of-this-test"
)

// Server is a server and the directory of its files.
type Server struct {
	*server.Server
	// Options are used by Start. The configuration file is murmurate.yaml.
	Options server.Options
	dir     string
	t       *testing.T
}

// New returns a server on free ports that has not started.
func New(t *testing.T, config string) *Server {
	s := &Server{dir: t.TempDir(), t: t}
	s.Options = server.Options{
		File: s.Write("murmurate.yaml", config), Env: []string{}, LogOutput: io.Discard,
		Settings: map[string]any{"http.listen": AnyPort, "http.auth_tokens": AdminToken, "cluster.gossip": AnyPort, "cluster.peer": AnyPort},
	}
	return s
}

// Write replaces a file, and returns its path.
func (s *Server) Write(name, text string) string {
	s.t.Helper()
	file := filepath.Join(s.dir, name)
	next := filepath.Join(s.dir, "next")
	testkit.Must(s.t, os.MkdirAll(filepath.Dir(file), 0o700))
	testkit.Must(s.t, os.WriteFile(next, []byte(text), 0o600))
	testkit.Must(s.t, os.Rename(next, file))
	return file
}

// Start starts the server, and closes it at the end of the test.
func (s *Server) Start() *Server {
	s.t.Helper()
	var err error
	s.Server, err = server.Start(s.t.Context(), s.Options)
	testkit.Must(s.t, err)
	s.t.Cleanup(func() {
		if err := s.Close(); err != nil {
			s.t.Error(err)
		}
	})
	return s
}

// MustReload reloads the files, which must be valid.
func (s *Server) MustReload() {
	s.t.Helper()
	testkit.Must(s.t, s.Reload(s.t.Context(), "test"))
}

// NewCertificate writes a new certificate that also signs clients, and sets the group of TLS
// settings to it. It returns a configuration for the other end of the connection.
func (s *Server) NewCertificate(group, caSetting string) *tls.Config {
	s.t.Helper()
	cert, key := testkit.SelfSigned(s.t)
	if _, set := s.Options.Settings[group+".cert"]; !set { // a running server reads the map
		file := filepath.Join(s.dir, "cert.pem")
		s.Options.Settings[group+".cert"] = file
		s.Options.Settings[group+".key"] = file
		s.Options.Settings[group+"."+caSetting] = file
	}
	s.Write("cert.pem", string(cert)+string(key))
	pair, err := tls.X509KeyPair(cert, key)
	testkit.Must(s.t, err)
	pool := x509.NewCertPool()
	pool.AddCert(pair.Leaf)
	return &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair},
		RootCAs: pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
	}
}

// Get returns the body of a page of the HTTP API.
func (s *Server) Get(path string) string {
	r := httptest.NewRequestWithContext(s.t.Context(), http.MethodGet, path, nil)
	w := httptest.NewRecorder()
	r.Header.Set("Authorization", "Bearer "+AdminToken)
	s.Handler().ServeHTTP(w, r)
	return w.Body.String()
}

// Expect waits until a page contains each of the texts.
func (s *Server) Expect(path string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		testkit.Eventually(s.t, path+" has "+text, func() bool { return strings.Contains(s.Get(path), text) })
	}
}

// ExpectDocumentedMetrics compares the metrics whose names match prefix with docs/reference/monitoring.md.
// The calling package must be two directories below the root.
func (s *Server) ExpectDocumentedMetrics(prefix string) {
	s.t.Helper()
	page, err := os.ReadFile("../../docs/reference/monitoring.md")
	testkit.Must(s.t, err)
	unseen := make(map[string]bool)
	for _, m := range regexp.MustCompile("(?m)^\\| `(murmurate_"+prefix+"_\\w+)` \\| (\\w+) ").FindAllStringSubmatch(string(page), -1) {
		unseen[m[1]+" "+m[len(m)-1]] = true
	}
	for _, m := range regexp.MustCompile(`# TYPE (murmurate_`+prefix+`_\w+ \w+)`).FindAllStringSubmatch(s.Get("/metrics"), -1) {
		if !unseen[m[1]] {
			s.t.Errorf("docs/reference/monitoring.md lacks %s", m[1])
		}
		delete(unseen, m[1])
	}
	if len(unseen) > 0 {
		s.t.Errorf("docs/reference/monitoring.md lists %v, which the scrape lacks", unseen)
	}
}
