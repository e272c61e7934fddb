package accesslogtest

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

// Log returns records as a file, with the wrappers applied in order. For a file too large for
// memory, write the format's Header and each Line.
func Log(f Format, records []accesslog.Record, wrappers ...Wrapper) []byte {
	log := []byte(f.Header)
	for i := range records {
		log = append(append(log, f.Line(&records[i])...), '\n')
	}
	for _, w := range wrappers {
		log = w.Wrap(log)
	}
	return log
}

// Wrapper is something that happens to a log between the server and the reader.
type Wrapper struct {
	Name string
	Wrap func(log []byte) []byte
}

// Gzip compresses a log.
var Gzip = Wrapper{"gzip", compress}

// stamp is the time in prefixes, which a reader must not take for that of the request.
const stamp = "2001-02-03T04:05:06.123456789Z"

// Wrappers has every wrapper.
var Wrappers = []Wrapper{
	Gzip,
	{"gzip-members", func(log []byte) []byte { return append(compress(log[:len(log)/2]), compress(log[len(log)/2:])...) }},
	{"crlf", func(log []byte) []byte { return bytes.ReplaceAll(log, []byte("\n"), []byte("\r\n")) }},
	{"bom", func(log []byte) []byte { return append([]byte("\ufeff"), log...) }},
	{"utf-16le", func(log []byte) []byte { return toUTF16(log, binary.LittleEndian) }},
	{"utf-16be", func(log []byte) []byte { return toUTF16(log, binary.BigEndian) }},
	{"no-final-newline", func(log []byte) []byte { return bytes.TrimSuffix(log, []byte("\n")) }},
	{"nul-padding", func(log []byte) []byte { return append(make([]byte, 4096), log...) }},
	prefix("syslog", "Feb  3 04:05:06 web1 server[7]: "),
	prefix("rfc3164", "<134>Feb  3 04:05:06 server: "),
	prefix("rfc5424", "<134>1 2001-02-03T04:05:06.123Z web1 server 7 - [origin ip=\"10.0.0.1\"] "),
	prefix("journalctl", "2001-02-03T04:05:06+00:00 web1 server[7]: "),
	prefix("compose", "web-1  | "),
	prefix("kubectl", "[pod/web-5d4f/server] "+stamp+" "),
	prefix("cri", stamp+" stdout F "),
	eachLine("cri-partial", func(line string) string {
		return stamp + " stdout P " + line[:len(line)/2] + "\n" + stamp + " stdout F " + line[len(line)/2:]
	}),
	eachLine("docker", func(line string) string {
		return fmt.Sprintf(`{"log":%s,"stream":"stdout","time":"%s"}`, jsonString(line+"\n"), stamp)
	}),
}

func prefix(name, text string) Wrapper {
	return eachLine(name, func(line string) string { return text + line })
}

func eachLine(name string, wrap func(string) string) Wrapper {
	return Wrapper{name, func(log []byte) (wrapped []byte) {
		for line := range strings.Lines(string(log)) {
			wrapped = append(append(wrapped, wrap(strings.TrimSuffix(line, "\n"))...), '\n')
		}
		return wrapped
	}}
}

func compress(log []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // none of these can fail
	_, _ = w.Write(log)
	_ = w.Close()
	return b.Bytes()
}

func toUTF16(log []byte, order binary.AppendByteOrder) (encoded []byte) {
	for _, unit := range utf16.Encode([]rune("\ufeff" + string(log))) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return encoded
}
