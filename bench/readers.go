package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The figures of the readers of a large configuration. The peaks are under a limit of 128 MiB, and include
// the pages of the program's file.
const (
	dashboardBytesRatio = "Dashboard, 2,000 policies / 200: bytes of a poll"
	stalledReadersPeak  = "50 stalled readers of the usage CSV: peak MiB"
	refusedReloadPeak   = "Refused reload of 7 MB: peak MiB"

	lowMemoryLimit = "GOMEMLIMIT=128MiB"
)

var (
	fewOverrides  = &contender{nodes{count: 1, config: overridesConfig(300)}.start}
	manyOverrides = &contender{nodes{count: 1, config: overridesConfig(30_000)}.start}

	// Per CPU time, these are the cost with many overrides as a multiple of that with few.
	peekByOverrides = byOverrides("Read a key", keyRequest{"/v1/peek"})
	whyByOverrides  = byOverrides("Explain a key", keyRequest{"/v1/why"})
)

// overridesConfig has n overrides that all have different counts. A third each are for keys, prefixes and networks.
func overridesConfig(n int) string {
	var b strings.Builder
	b.WriteString("policies:\n- name: default\n  " + limitYAML + "\n  overrides:\n")
	for i := range n {
		targets := []string{fmt.Sprint("key: k", i), fmt.Sprintf("key_prefix: p%d-", i), fmt.Sprintf("cidr: 10.%d.%d.0/24", i/256, i%256)}
		count := 1000 + i
		if i%3 == 2 {
			count = 1000 + i%2 // a lookup reads each count of a network, and both sizes must have as many
		}
		fmt.Fprintf(&b, "  - {%s, limits: [{rate: %d/h}]}\n", targets[i%3], count)
	}
	return b.String()
}

func byOverrides(name string, p protocol) comparison {
	return comparison{
		name + ", 300 overrides / 30,000",
		run{name + ", 300 overrides", fewOverrides, overHTTP(p)},
		run{name + ", 30,000 overrides", manyOverrides, overHTTP(p)},
	}
}

// keyRequest is the protocol of a route that reads one key.
type keyRequest struct{ path string }

func (k keyRequest) appendRequest(b []byte, next func() int64) []byte {
	body := single.appendBody(nil, next)
	// Administration without a token needs this host.
	return fmt.Appendf(b, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", k.path, len(body), body)
}

func (keyRequest) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	if err == nil && r.status != http.StatusOK {
		err = fmt.Errorf("status %d: %.400s", r.status, r.body)
	}
	return tally{admitted: 1}, err
}

// readers is the group of those who read from a node with a large configuration, or of a large file.
func (l *lab) readers() error {
	if err := comparing(peekByOverrides, whyByOverrides)(l); err != nil {
		return err
	}
	l.stopAll()
	for name, measure := range map[string]func() (float64, error){
		dashboardBytesRatio: l.dashboardGrowth, stalledReadersPeak: l.stalledReaders, refusedReloadPeak: l.refusedReload,
	} {
		if !l.only.MatchString(name) {
			continue
		}
		value, err := measure()
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		l.figures.add(name, value)
		l.stopAll()
	}
	return nil
}

func (l *lab) dashboardGrowth() (float64, error) {
	bytesWith := func(policies int) (float64, error) {
		var config strings.Builder
		config.WriteString("policies:\n")
		for i := range policies {
			fmt.Fprintf(&config, "- {name: p%d, match: {path: /%[1]d}, %s}\n", i, limitYAML)
		}
		s, err := nodes{count: 1, config: config.String()}.start(l)
		if err != nil {
			return 0, err
		}
		page, err := s.get(s.http[0], "/ui/api/activity")
		return float64(len(page)), err
	}
	few, fewErr := bytesWith(200)
	many, manyErr := bytesWith(2000)
	return many / few, errors.Join(fewErr, manyErr)
}

// stalledReaders has clients ask for a list that is longer than their sockets' buffers, and read only its first byte.
func (l *lab) stalledReaders() (float64, error) {
	s, err := nodes{count: 1, config: exportConfig, disks: true, env: []string{lowMemoryLimit}}.start(l)
	if err != nil {
		return 0, err
	}
	if err := l.fill(s, 15_000); err != nil {
		return 0, err
	}
	for range 50 {
		conn, err := new(net.Dialer).DialContext(l.ctx, "tcp", s.http[0])
		if err != nil {
			return 0, err
		}
		l.cleanups = append(l.cleanups, func() { _ = conn.Close() }) // it has nothing left to send
		_, writeErr := fmt.Fprint(conn, "GET /v1/usage?policy=default&format=csv HTTP/1.1\r\nHost: localhost\r\n\r\n")
		deadlineErr := conn.SetReadDeadline(time.Now().Add(patience))
		status := make([]byte, len("HTTP/1.1 200"))
		_, readErr := conn.Read(status)
		if err := errors.Join(writeErr, deadlineErr, readErr); err != nil || !strings.HasSuffix(string(status), "200") {
			return 0, errors.Join(fmt.Errorf("the answer begins with %q", status), err)
		}
	}
	return peakMebibytes(s)
}

// refusedReload appends a log to a node's policy.
func (l *lab) refusedReload() (float64, error) {
	valid := "name: default\n" + limitYAML + "\n"
	file, err := l.writeFile("default.yaml", valid)
	if err != nil {
		return 0, err
	}
	s, err := nodes{count: 1, env: []string{lowMemoryLimit, "MURMURATE_POLICIES_DIR=" + filepath.Dir(file)}}.start(l)
	if err != nil {
		return 0, err
	}
	log := strings.Repeat("2027-01-08 09:00 a request was served by: [n1, n2]\n", 140_000)
	if err := os.WriteFile(file, []byte(valid+log), 0o600); err != nil {
		return 0, err
	}
	if err := s.awaitPage(l, "/readyz?verbose", "was not reloaded"); err != nil {
		return 0, err
	}
	time.Sleep(time.Second) // the node then reads the file again, for its tokens
	return peakMebibytes(s)
}

// peakMebibytes returns the most resident memory that the first process of s has had.
func peakMebibytes(s *system) (float64, error) {
	kibibytes, err := procField(fmt.Sprintf("/proc/%d/status", s.processes[0]), "VmHWM")
	return float64(kibibytes) / 1024, err
}
