package backupfile

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash"
	"io"
)

var errTooLarge = errors.New("the policies and overrides are too large for a backup file")

// Writer writes a file. After an error, every method returns that error.
type Writer struct {
	out     *bufio.Writer
	sum     hash.Hash
	content []byte
	summary Summary
	err     error
}

// NewWriter begins a file with m.
func NewWriter(out io.Writer, m *Manifest) *Writer {
	w := &Writer{out: bufio.NewWriterSize(out, 64<<10), sum: sha256.New(), summary: m.summary()}
	w.write(binary.BigEndian.AppendUint16([]byte(signature), formatEntries))
	w.json(blockHeader, m.Header)
	for _, p := range m.Policies {
		w.json(blockPolicy, p)
	}
	for i := range m.Overrides {
		w.block(blockOverride, m.Overrides[i].encode())
	}
	if w.summary.Bytes > maxManifestBytes {
		w.err = errTooLarge
	}
	return w
}

// WriteEntries adds entries to the file.
func (w *Writer) WriteEntries(entries []Entry) error {
	w.content = w.content[:0]
	w.summary.count(entries)
	for i, e := range entries {
		w.content = AppendEntry(w.content, e)
		if len(w.content) >= entryBlockBytes || i == len(entries)-1 {
			w.block(blockEntries, w.content)
			w.content = w.content[:0]
		}
	}
	return w.err
}

// Finish writes the checksum, which makes the file valid.
func (w *Writer) Finish() (Summary, error) {
	w.block(blockChecksum, w.sum.Sum(nil))
	if w.err == nil {
		w.err = w.out.Flush()
	}
	return w.summary, w.err
}

// Abort ends the file with the reason why it is incomplete. Readers report that reason.
func (w *Writer) Abort(reason error) {
	w.block(blockFailure, []byte(reason.Error()))
	_ = w.out.Flush() // the file is invalid either way
}

func (w *Writer) json(kind byte, v any) {
	content, err := json.Marshal(v)
	if err != nil && w.err == nil {
		w.err = err
	}
	w.block(kind, content)
}

func (w *Writer) block(kind byte, content []byte) {
	if len(content) > maxBlockBytes && w.err == nil {
		w.err = errTooLarge
	}
	w.write(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(content))))
	w.write(content)
}

func (w *Writer) write(b []byte) {
	if w.err == nil {
		w.sum.Write(b)
		w.summary.Bytes += int64(len(b))
		_, w.err = w.out.Write(b)
	}
}
