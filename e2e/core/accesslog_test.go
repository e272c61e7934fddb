package core

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
)

// generatedLog returns 10,000 requests in Common Log Format. As in real
// traffic, a few clients make most of them.
func generatedLog() io.Reader {
	clients := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.1, 4, 2000)
	var log bytes.Buffer
	for i := range 10_000 {
		c := clients.Uint64()
		fmt.Fprintf(&log, "198.18.%d.%d - - [01/Jan/2026:00:00:00 +0000] \"GET /items/%d HTTP/1.1\" 200 512\n", c/256, c%256, i)
	}
	return &log
}

// publicLog returns the Apache sample log of elastic/examples (Apache-2.0).
// The log is not part of the project; without it the test is skipped.
func publicLog(t *testing.T) io.Reader {
	t.Helper()
	compressed, err := os.ReadFile("../../../shared/data/access.log.gz")
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	log, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// addresses returns the client address of every request in an access log.
func addresses(t *testing.T, log io.Reader) []string {
	t.Helper()
	var found []string
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		address, _, _ := strings.Cut(lines.Text(), " ")
		found = append(found, address)
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	return found
}
