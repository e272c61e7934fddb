package backupfile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// IncompleteError is the ErrInvalid of a file whose writer gave up.
type IncompleteError struct {
	// Reason is the writer's error. It is unverified text from the file.
	Reason string
}

func (e *IncompleteError) Error() string {
	return fmt.Sprintf("%v: the backup failed before it was complete: %.500q", ErrInvalid, e.Reason)
}

// Unwrap returns ErrInvalid.
func (*IncompleteError) Unwrap() error { return ErrInvalid }

type reader struct {
	in     *bufio.Reader
	sum    hash.Hash
	format uint16
	size   int64 // read so far
	// The block that was read last, and where it began.
	kind    byte
	content []byte
	offset  int64
}

// Visitor receives the parts of a file in order. They are unverified until Scan returns. Counts,
// Entries and the Value of an Override are valid only during the call. Any function may be nil.
type Visitor struct {
	Header   func(Header)
	Policy   func(Policy)
	Override func(Override)
	Counts   func([]limiter.WindowCount)
	// Entries receives the counts too.
	Entries func([]Entry)
}

func visit[T any](f func(T), part T) {
	if f != nil {
		f(part)
	}
}

// Read is Scan for a caller that needs the manifest in memory. each is the Visitor's Counts.
func Read(in io.Reader, each func([]limiter.WindowCount)) (*Manifest, Summary, error) {
	m := new(Manifest)
	s, err := Scan(in, Visitor{
		Header: func(h Header) { m.Header = h },
		Policy: func(p Policy) { m.Policies = append(m.Policies, p) },
		Override: func(o Override) {
			o.Value = slices.Clone(o.Value)
			m.Overrides = append(m.Overrides, o)
		},
		Counts: each,
	})
	if err != nil {
		return nil, Summary{}, err
	}
	return m, s, nil
}

// Scan reads and verifies a whole file, one block at a time. The error is ErrInvalid, or that of in.
func Scan(in io.Reader, v Visitor) (Summary, error) {
	r := &reader{in: bufio.NewReaderSize(in, 64<<10), sum: sha256.New()}
	if err := r.readSignature(); err != nil {
		return Summary{}, err
	}
	var s Summary
	if err := r.readManifest(&s, v); err != nil {
		return Summary{}, err
	}
	var entries []Entry
	for r.kind == blockCounts || (r.kind == blockEntries && r.format >= formatEntries) {
		decode := DecodeEntries
		if r.kind == blockCounts {
			decode = decodeCounts
		}
		var ok bool
		entries, ok = decode(entries[:0], r.content)
		if !ok {
			return Summary{}, r.damaged("a quota count or a receipt")
		}
		s.count(entries)
		visit(v.Entries, entries)
		counts := Counts(entries)
		if len(counts) > 0 {
			visit(v.Counts, counts)
		}
		if err := r.readBlock(); err != nil {
			return Summary{}, err
		}
	}
	if r.kind != blockChecksum {
		return Summary{}, r.damaged("the kind")
	}
	s.Bytes = r.size
	return s, nil
}

func (r *reader) readSignature() error {
	start, err := r.in.Peek(2 * len(signature))
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case len(start) == 0:
		return fmt.Errorf("%w: the file is empty", ErrInvalid)
	case !bytes.HasPrefix(start, []byte(signature)) && !bytes.HasPrefix([]byte(signature), start):
		return fmt.Errorf("%w: %s", ErrInvalid, describeForeign(start))
	}
	b := make([]byte, len(signature)+2)
	if err := r.read(b); err != nil {
		return err
	}
	r.sum.Write(b)
	r.format = binary.BigEndian.Uint16(b[len(signature):])
	if r.format < formatCounts || r.format > formatEntries {
		return fmt.Errorf("%w: the file has format %d, and this release reads formats 1 to %d: it is damaged, or needs a later release", ErrInvalid, r.format, formatEntries)
	}
	return nil
}

// describeForeign says what is wrong with a file that begins with start.
func describeForeign(start []byte) string {
	for _, magic := range []string{"\x1f\x8b", "\x28\xb5\x2f\xfd", "\xfd7zXZ", "BZh", "PK\x03\x04"} {
		if bytes.HasPrefix(start, []byte(magic)) {
			return "the file is compressed: unpack it first"
		}
	}
	if bytes.Contains(bytes.ReplaceAll(start, []byte{0}, nil), []byte(signatureText)) {
		return "the file is damaged, or a program has converted it as text: copy it in binary mode"
	}
	return "the file was not written by 'murmurate backup'"
}

func (r *reader) readManifest(s *Summary, v Visitor) error {
	if err := r.readBlock(); err != nil {
		return err
	}
	var m Manifest
	if r.kind != blockHeader || json.Unmarshal(r.content, &m.Header) != nil {
		return r.damaged("the header")
	}
	*s = m.summary()
	visit(v.Header, m.Header)
	for {
		if err := r.readBlock(); err != nil {
			return err
		}
		switch {
		case r.kind != blockPolicy && r.kind != blockOverride:
			return nil
		case r.size > maxManifestBytes:
			return fmt.Errorf("%w: its policies and overrides take more than %d bytes", ErrInvalid, maxManifestBytes)
		case r.kind == blockPolicy:
			var p Policy
			if json.Unmarshal(r.content, &p) != nil || p.Name == "" {
				return r.damaged("a policy")
			}
			if p.ResetVersion != 0 {
				s.PolicyResets++
			}
			visit(v.Policy, p)
		default:
			o, ok := decodeOverride(r.content)
			if !ok {
				return r.damaged("an override")
			}
			s.Overrides++
			visit(v.Override, o)
		}
	}
}

func (r *reader) readBlock() error {
	r.offset = r.size
	var head [5]byte
	if err := r.read(head[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > maxBlockBytes {
		return r.damaged("the length")
	}
	r.kind = head[0]
	r.content = slices.Grow(r.content[:0], int(size))[:size]
	if err := r.read(r.content); err != nil {
		return err
	}
	switch r.kind {
	case blockFailure:
		return &IncompleteError{string(r.content)}
	case blockChecksum:
		return r.checkEnd()
	}
	r.sum.Write(head[:])
	r.sum.Write(r.content)
	return nil
}

func (r *reader) checkEnd() error {
	if !bytes.Equal(r.content, r.sum.Sum(nil)) {
		return fmt.Errorf("%w: the file is damaged: its checksum does not match", ErrInvalid)
	}
	switch _, err := r.in.Peek(1); {
	case err == nil:
		return fmt.Errorf("%w: the file has extra data after the end of the backup at byte %d", ErrInvalid, r.size)
	case errors.Is(err, io.EOF):
		return nil
	default:
		return err
	}
}

func (r *reader) read(b []byte) error {
	n, err := io.ReadFull(r.in, b)
	r.size += int64(n)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: the file is truncated or damaged: it ends after %d bytes, before its checksum", ErrInvalid, r.size)
	}
	return err
}

func (r *reader) damaged(what string) error {
	return fmt.Errorf("%w: the file is damaged: cannot read %s in the block at byte %d", ErrInvalid, what, r.offset)
}
