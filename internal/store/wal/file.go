package wal

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
)

// The extensions of a log's files.
const (
	extBase    = ".base"
	extSegment = ".log"
	extDraft   = ".tmp"
)

// file is a base or a segment.
type file struct {
	number uint64
	ext    string
	// size is where its records end.
	size int64
}

func (f file) name() string { return fmt.Sprintf("%08d%s", f.number, f.ext) }

// draftName is the name of f until it is complete.
func (f file) draftName() string { return file{number: f.number, ext: extDraft}.name() }

// listFiles returns the files of a log by number, each base before its segment.
func listFiles(dir *os.Root) (files []file, err error) {
	entries, err := fs.ReadDir(dir.FS(), ".")
	for _, e := range entries {
		digits, ext, _ := strings.Cut(e.Name(), ".")
		f := file{ext: "." + ext}
		f.number, _ = strconv.ParseUint(digits, 10, 64)
		knownExt := f.ext == extBase || f.ext == extSegment || f.ext == extDraft
		if !knownExt || f.name() != e.Name() {
			continue // it is not one of the log's files
		}
		info, err := e.Info()
		if err != nil {
			return nil, err
		}
		f.size = info.Size()
		files = append(files, f)
	}

	slices.SortFunc(files, func(a, b file) int {
		return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.ext, b.ext))
	})
	return files, err
}

const readBytes = 64 << 10

// scan calls visit with each record of r whose header is intact, until visit returns an error.
// The entry is valid only during the call. scan returns how many other bytes are not zero.
func (f file) scan(r io.ReaderAt, visit func(*entry) error) (unreadable int64, err error) {
	in := bufio.NewReaderSize(io.NewSectionReader(r, 0, f.size), int(min(f.size, readBytes)))
	var e entry
	for offset := int64(0); offset < f.size; {
		header, err := in.Peek(int(min(headerBytes, f.size-offset)))
		if err != nil {
			return unreadable, err
		}
		length := bodyBytes(position{file: f.number, offset: offset}, header)
		if length == 0 || offset+headerBytes+length > f.size {
			// No whole record begins here. After damage, the next one can be at any offset.
			skip := 1
			if header[0] == 0 {
				buffered, _ := in.Peek(in.Buffered())
				skip = zerosToSkip(buffered)
			} else {
				unreadable++
			}
			_, _ = in.Discard(skip) // they are buffered
			offset += int64(skip)
			continue
		}

		e.offset = offset
		e.size = le.Uint32(header[sizeAt:])
		e.sum = le.Uint32(header[bodySumAt:])
		_, _ = in.Discard(headerBytes)
		e.body, err = readNext(in, int(length))
		if err != nil {
			return unreadable, err
		}

		e.parse()
		if err := visit(&e); err != nil {
			return unreadable, err
		}
		offset = e.end()
	}
	return unreadable, nil
}

// readNext returns the next n bytes of in. They are valid until it is read again.
func readNext(in *bufio.Reader, n int) ([]byte, error) {
	if n > in.Size() {
		b := make([]byte, n)
		_, err := io.ReadFull(in, b)
		return b, err
	}
	b, err := in.Peek(n)
	_, _ = in.Discard(len(b)) // they are buffered
	return slices.Clip(b), err
}

// zerosToSkip returns how far a scan can advance in b, which begins with a zero and not with a
// record. Most of a new segment is zeros, and trying each of their offsets would be slow.
func zerosToSkip(b []byte) int {
	block := zeroPage[:64]
	zeros := 0
	for bytes.HasPrefix(b[zeros:], block) {
		zeros += len(block)
	}
	// A header is never all zeros, but it can begin with some.
	return max(zeros-headerBytes, 1)
}

// bodyBytes returns the size of the body of the record that begins at a position, or 0 if none does.
func bodyBytes(at position, header []byte) int64 {
	if len(header) < headerBytes {
		return 0
	}
	length := le.Uint32(header[sizeAt:]) & sizeMask
	if length == 0 || le.Uint32(header) != headerSum(at, header) {
		return 0
	}
	return int64(length)
}

// scanIn is scan for the file in dir.
func (f file) scanIn(dir *os.Root, visit func(*entry) error) (unreadable int64, err error) {
	r, err := dir.Open(f.name())
	if err != nil {
		return 0, err
	}
	defer func() { _ = r.Close() }() // it was only read
	return f.scan(r, visit)
}
