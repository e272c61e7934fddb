package accesslog

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"golang.org/x/text/transform"
)

const (
	blockSize = 256 << 10
	maxLine   = 1 << 20
)

var (
	errLongLine = errors.New("the line is longer than 1 MiB")
	errCutLine  = errors.New("the file breaks off within this line")
)

// line is a line without its ending. If err is set, text is only the start of it.
type line struct {
	text string
	err  error
}

// lineReader cuts a text into lines. It converts a block at a time to a string, so that lines
// and their fields cost no allocation.
type lineReader struct {
	r       io.Reader
	err     error  // from r; io.EOF after a complete text
	buf     []byte // the start of a line whose end has not been read
	block   string // complete lines that have not been returned
	blocks  int    // how many blocks there have been
	newline byte   // 0 until a line ending has been seen
	padded  bool   // a NUL has been seen
	ahead   []line // lines that peek has cut

	// json is between the source and r from the first line that starts a JSON array or a
	// pretty-printed object.
	json *jsonSplitter
}

func newLineReader(r io.Reader) *lineReader {
	return &lineReader{r: r, buf: make([]byte, 0, blockSize)}
}

func (l *lineReader) next() (line, bool) {
	if len(l.ahead) == 0 {
		if l.json == nil && l.r != nil && l.atJSON() {
			l.splitJSON()
		}
		return l.cut()
	}
	first := l.ahead[0]
	l.discard(1)
	return first, true
}

// atJSON reports whether the next line may start JSON that is not one object on each line.
func (l *lineReader) atJSON() bool {
	for l.block == "" && l.err == nil && len(l.buf) <= maxLine {
		l.fill()
	}
	head := l.block
	if head == "" {
		head = string(l.buf[:min(len(l.buf), jsonLookahead)])
	}
	return startsJSON(head[:min(len(head), jsonLookahead)], cmp.Or(l.newline, '\n'))
}

// splitJSON passes all that has not been returned yet through a jsonSplitter.
func (l *lineReader) splitJSON() {
	if l.err != nil {
		l.r = failingReader{l.err}
	}
	l.newline = cmp.Or(l.newline, '\n')
	l.json = &jsonSplitter{newline: l.newline}
	l.r = transform.NewReader(io.MultiReader(strings.NewReader(l.block), bytes.NewReader(l.buf), l.r), l.json)
	l.block = ""
	l.buf = nil
	l.err = nil
}

// peek returns the line that follows the next i lines, without consuming any.
func (l *lineReader) peek(i int) (line, bool) {
	for len(l.ahead) <= i {
		next, ok := l.cut()
		if !ok {
			return line{}, false
		}
		l.ahead = append(l.ahead, next)
	}
	return l.ahead[i], true
}

// discard consumes n lines that peek has returned.
func (l *lineReader) discard(n int) { l.ahead = slices.Delete(l.ahead, 0, n) }

func (l *lineReader) cut() (line, bool) {
	var long string // the start of a line that is being dropped
	for l.block == "" && l.err == nil {
		if len(l.buf) > maxLine+1 { // 1 for a carriage return
			if long == "" {
				long = string(l.buf[:2*maxExampleText])
			}
			l.buf = l.buf[:1] // not empty, so that the line is reported if the file ends here
		}
		l.fill()
	}
	var next line
	switch {
	case l.block != "":
		end := strings.IndexByte(l.block, l.newline)
		next.text = l.block[:end]
		l.block = l.block[end+1:]
	case len(l.buf) == 0:
		return line{}, false
	default:
		next.text = string(l.buf)
		l.buf = nil
		if !errors.Is(l.err, io.EOF) {
			next.err = errCutLine
		}
	}
	next.text = strings.TrimSuffix(next.text, "\r")
	if l.padded {
		next.text = dropNULs(next.text)
	}
	if long != "" {
		return line{long, errLongLine}, true
	}
	if len(next.text) > maxLine {
		next.err = errLongLine
	}
	return next, true
}

// fill reads once, and moves the complete lines from buf to block.
func (l *lineReader) fill() {
	old := len(l.buf)
	l.buf = slices.Grow(l.buf, blockSize/2)
	var n int
	n, l.err = l.r.Read(l.buf[old:min(cap(l.buf), old+blockSize)])
	l.buf = l.buf[:old+n]
	if bytes.IndexByte(l.buf[old:], 0) >= 0 {
		l.squeezeNULs(old)
	}
	if l.newline == 0 {
		switch {
		case bytes.IndexByte(l.buf[old:], '\n') >= 0:
			l.newline = '\n'
		case (l.err != nil || len(l.buf) >= blockSize) && bytes.Count(l.buf, []byte{'\r'}) > 1:
			l.newline = '\r' // as some spreadsheets on macOS write
			old = 0
		default:
			return
		}
	}
	if i := bytes.LastIndexByte(l.buf[old:], l.newline); i >= 0 {
		end := old + i + 1
		l.block = string(l.buf[:end])
		l.blocks++
		l.buf = l.buf[:copy(l.buf, l.buf[end:])]
	}
}

// squeezeNULs reduces each run of NULs in buf[start:] to two, so that the padding that a crash
// or logrotate's copytruncate leaves does not count toward the length of a line.
func (l *lineReader) squeezeNULs(start int) {
	kept := l.buf[:start]
	for _, c := range l.buf[start:] {
		if n := len(kept); c != 0 || n < 2 || kept[n-1] != 0 || kept[n-2] != 0 {
			kept = append(kept, c)
		}
	}
	l.buf = kept
	l.padded = true
}

// dropNULs removes stray NULs from a line. Padding also takes what precedes it: that is the
// start of a line that a crash cut short, and what follows was written later.
func dropNULs(s string) string {
	s = strings.TrimRight(s, "\x00")
	if i := strings.LastIndex(s, "\x00\x00"); i >= 0 {
		s = s[i:]
	}
	return strings.ReplaceAll(s, "\x00", "")
}
