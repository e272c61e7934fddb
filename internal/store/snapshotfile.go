package store

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"os"

	"github.com/murmurate/murmurate/internal/base/safefile"
)

// A snapshot file is a header, one record for each partition that has any state, and
// the CRC-32C of all that. A record is a recordHeader and a state as limiter.Table.Copy
// returns it. Integers are little-endian. Version 2 added Redis values to the states.
//
// A checkpoint has the same layout under another magic, and may have several records of a partition.
// Each of its states follows a prefix; see appendPrefix.
//
// Every later release must read this format. A change to it, to the encoding of a
// state or to ring.Partitions needs a new version and a new file in testdata.
const (
	snapshotMagic   = "MURMSNAP"
	checkpointMagic = "MURMCKPT"
	snapshotVersion = 2
	bufferBytes     = 256 << 10
)

type header struct {
	Magic   [len(snapshotMagic)]byte
	Version uint32
	// Identity is the cluster.Identity.Check of the key that made the fingerprints.
	Identity uint64
	// SystemTime is the system clock at the stop, in Unix ns.
	SystemTime int64
	// WindowTime is limiter.Instant.Wall at the stop. It differs from SystemTime if
	// the system clock was stepped while the node ran.
	WindowTime int64
}

func (h *header) isCheckpoint() bool { return string(h.Magic[:]) == checkpointMagic }

type recordHeader struct{ Partition, Length uint32 }

var errDamaged = errors.New("the file is damaged or truncated")

func newChecksum() hash.Hash32 { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }

// snapshotWriter writes a snapshot file. After an error, every method returns it.
type snapshotWriter struct {
	file *safefile.File
	buf  *bufio.Writer
	sum  hash.Hash32
}

// createSnapshot begins a snapshot or a checkpoint, which appears at path when it is committed.
func createSnapshot(path, magic string, h header) (*snapshotWriter, error) {
	file, err := safefile.Create(path, path+draftSuffix)
	if err != nil {
		return nil, err
	}
	w := &snapshotWriter{file: file, sum: newChecksum()}
	// Positional writes are the ones that package diskfault can fail in tests.
	w.buf = bufio.NewWriterSize(io.MultiWriter(io.NewOffsetWriter(file, 0), w.sum), bufferBytes)
	h.Magic = [len(snapshotMagic)]byte([]byte(magic))
	h.Version = snapshotVersion
	_ = binary.Write(w.buf, binary.LittleEndian, h) // buf keeps the error
	return w, nil
}

func (w *snapshotWriter) add(partition int, state []byte) error {
	_ = binary.Write(w.buf, binary.LittleEndian, recordHeader{uint32(partition), uint32(len(state))}) // buf keeps the error
	_, err := w.buf.Write(state)
	return err
}

// commit writes the checksum, syncs the file and gives it its final name.
func (w *snapshotWriter) commit() error {
	_ = w.buf.Flush()                                           // buf keeps the error
	_ = binary.Write(w.buf, binary.LittleEndian, w.sum.Sum32()) // likewise
	if err := w.buf.Flush(); err != nil {
		return err
	}
	return w.file.Commit()
}

// snapshotReader reads a snapshot file whose checksum is right.
type snapshotReader struct {
	header
	buf   *bufio.Reader
	left  int64 // bytes of records not read yet
	state []byte
}

// verifySnapshot checks the whole file, and returns a reader at its first record.
func verifySnapshot(file *os.File) (*snapshotReader, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	size := info.Size() - crc32.Size
	r := &snapshotReader{
		buf:  bufio.NewReaderSize(io.NewSectionReader(file, 0, info.Size()), bufferBytes),
		left: size - int64(binary.Size(header{})),
	}
	if r.left < 0 {
		return nil, errDamaged
	}
	switch err := binary.Read(r.buf, binary.LittleEndian, &r.header); {
	case err != nil:
		return nil, err
	case string(r.Magic[:]) != snapshotMagic && !r.isCheckpoint():
		return nil, errDamaged
	case r.Version < 1 || r.Version > snapshotVersion:
		return nil, fmt.Errorf("the file has format version %d, and this release reads versions 1 to %d", r.Version, snapshotVersion)
	}
	sum := newChecksum()
	stored := make([]byte, crc32.Size)
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, size)); err != nil {
		return nil, err
	}
	if _, err := file.ReadAt(stored, size); err != nil {
		return nil, err
	}
	if binary.LittleEndian.Uint32(stored) != sum.Sum32() {
		return nil, errDamaged
	}
	return r, nil
}

// next reads a record. The state is valid until the next call.
func (r *snapshotReader) next() (partition int, state []byte, err error) {
	var h recordHeader
	if err := binary.Read(r.buf, binary.LittleEndian, &h); err != nil {
		return 0, nil, errors.Join(errDamaged, err)
	}
	r.left -= int64(binary.Size(h)) + int64(h.Length)
	if r.left < 0 {
		return 0, nil, errDamaged
	}
	r.state = append(r.state[:0], make([]byte, h.Length)...)
	_, err = io.ReadFull(r.buf, r.state)
	return int(h.Partition), r.state, err
}
