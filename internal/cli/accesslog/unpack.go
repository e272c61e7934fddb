package accesslog

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// maxNesting allows for compressed files in a compressed archive, and stops a file that
// contains itself.
const maxNesting = 4

// unsupported lists the compression formats that the standard library cannot read.
var unsupported = []struct{ magic, name, command string }{
	{"\x28\xb5\x2f\xfd", "zstd", "zstd -dc FILE"},
	{"\xfd7zXZ\x00", "xz", "xz -dc FILE"},
	{"\x04\x22\x4d\x18", "lz4", "lz4 -dc FILE"},
	{"7z\xbc\xaf\x27\x1c", "7-Zip", "7z x -so FILE"},
	{"\x1f\x9d", "compress", "gzip -dc FILE"},
}

// damagedError is a failure of a decompressor or an archive reader.
type damagedError struct{ cause error }

func (e damagedError) Error() string {
	switch {
	case errors.Is(e.cause, io.ErrUnexpectedEOF):
		return "the compressed file or archive is truncated"
	case errors.Is(e.cause, gzip.ErrHeader):
		return "the gzip file contains data that is not gzip"
	}
	return fmt.Sprintf("the compressed file or archive is damaged (%v)", e.cause)
}

// unpack calls read with each text in r, as UTF-8. There are several only in an archive.
func unpack(r io.Reader, depth int, read func(io.Reader) error) error {
	if depth > maxNesting {
		return fmt.Errorf("the file is compressed or archived more than %d times over; unpack it first", maxNesting)
	}
	buffered := bufio.NewReaderSize(r, blockSize)
	start, err := buffered.Peek(512)
	head := string(start)
	r = buffered
	if err != nil { // Peek consumed the error, which must follow the data
		r = io.MultiReader(strings.NewReader(head), failingReader{err})
	}
	at := func(offset int, magic string) bool {
		return len(head) >= offset && strings.HasPrefix(head[offset:], magic)
	}
	for _, u := range unsupported {
		if at(0, u.magic) {
			return fmt.Errorf("%s compression is not supported; pipe the output of `%s` to standard input", u.name, u.command)
		}
	}
	switch {
	case at(0, "\x1f\x8b"):
		z, err := gzip.NewReader(r)
		if err != nil {
			return damagedError{err}
		}
		return unpackAhead(z, depth+1, read)
	case at(0, "BZh") && at(4, "1AY&SY"):
		return unpackAhead(bzip2.NewReader(r), depth+1, read)
	case at(0, "PK\x03\x04"):
		return unpackZip(r, depth+1, read)
	case at(257, "ustar\x00") || at(257, "ustar  \x00"):
		return unpackTar(r, depth+1, read)
	}
	if order, ok := sniffUTF16(head); ok {
		r = unicode.UTF16(order, unicode.UseBOM).NewDecoder().Reader(r)
	}
	return read(r)
}

// unpackAhead is unpack for the output of a decompressor.
func unpackAhead(r io.Reader, depth int, read func(io.Reader) error) error {
	ahead := newReadAhead(r)
	defer ahead.close()
	return unpack(ahead, depth, read)
}

// sniffUTF16 recognizes UTF-16 by the NUL in every other byte of mostly ASCII text. A BOM can be
// missing, and junk can look like one.
func sniffUTF16(head string) (order unicode.Endianness, ok bool) {
	var little, big int
	for i := 0; i+1 < len(head); i += 2 {
		if head[i] != 0 && head[i+1] == 0 {
			little++
		} else if head[i] == 0 && head[i+1] != 0 {
			big++
		}
	}
	order = unicode.LittleEndian
	if big > little {
		order = unicode.BigEndian
	}
	return order, max(little, big) > len(head)/4
}

func unpackTar(r io.Reader, depth int, read func(io.Reader) error) error {
	archive := tar.NewReader(r)
	for {
		file, err := archive.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return damagedError{err}
		}
		if file.FileInfo().Mode().IsRegular() && !isHidden(file.Name) {
			if err := unpack(archive, depth, read); err != nil {
				return err
			}
		}
	}
}

// unpackZip copies r to a temporary file, because a zip archive has its index at the end.
func unpackZip(r io.Reader, depth int, read func(io.Reader) error) error {
	spool, err := os.CreateTemp("", "murmurate-log-*.zip")
	if err != nil {
		return fmt.Errorf("reading a zip archive: %w", err)
	}
	_ = os.Remove(spool.Name()) // where the system allows it, even a kill leaves nothing behind
	defer func() {
		_ = spool.Close()
		_ = os.Remove(spool.Name())
	}()
	size, err := io.Copy(spool, r)
	if err != nil {
		return fmt.Errorf("reading a zip archive: %w", err)
	}
	archive, err := zip.NewReader(spool, size)
	if err != nil {
		return damagedError{err}
	}
	for _, file := range archive.File {
		if file.Name == "[Content_Types].xml" {
			return errors.New("the file is a spreadsheet or another Office document; save it as CSV")
		}
	}
	for _, file := range archive.File {
		if !file.Mode().IsRegular() || isHidden(file.Name) {
			continue
		}
		content, err := file.Open()
		if err != nil {
			return damagedError{err}
		}
		err = unpackAhead(content, depth, read)
		_ = content.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// isHidden reports whether a file in an archive is metadata such as macOS adds.
func isHidden(name string) bool { return strings.HasPrefix(path.Base(name), ".") }

type failingReader struct{ err error }

func (r failingReader) Read([]byte) (int, error) { return 0, r.err }
