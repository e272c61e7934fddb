package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// The protocol versions that this package speaks. Both ends use the highest that they share. Each release
// has a version of its own, even if the frames are the same, so that a later one can refuse it here.
const (
	// minProtocol is the version of release 0.7, the oldest release from which a rolling upgrade
	// is supported. A peer that speaks only earlier versions is refused.
	minProtocol = 11
	maxProtocol = 12
)

// magic starts every hello. It distinguishes a stray connection from a peer of another version.
const magic = 0x4d524d54

// hello is the first frame of either side.
type hello struct {
	Identity
	min, max uint8  // protocol versions
	wanted   string // the ID that the client expects to reach, or empty for any
}

// newHello returns this node's hello. wanted is the ID that the peer must have, or
// empty for any.
func newHello(self Identity, wanted string) *hello {
	return &hello{Identity: self, min: minProtocol, max: maxProtocol, wanted: wanted}
}

func encodeHello(h *hello) []byte {
	b := openFrame(nil, frameHello)
	b = binary.LittleEndian.AppendUint32(b, magic)
	b = append(b, h.min, h.max)
	b = binary.LittleEndian.AppendUint64(b, h.Cluster)
	b = binary.LittleEndian.AppendUint64(b, h.Incarnation)
	b = codec.AppendShort(b, h.ID)
	b = codec.AppendShort(b, h.Version)
	b = codec.AppendShort(b, h.wanted)
	return closeFrame(b, 0)
}

// decodeHello parses a hello. It ignores fields that later versions append.
func decodeHello(body []byte) (*hello, error) {
	d := codec.Reader{Rest: body}
	if m := d.Take(4); d.Bad || binary.LittleEndian.Uint32(m) != magic {
		return nil, fmt.Errorf("%w: not a hello", errMalformed)
	}
	h := &hello{min: d.Uint8(), max: d.Uint8()}
	h.Cluster = d.Uint64()
	h.Incarnation = d.Uint64()
	h.ID = string(d.Short())
	h.Version = string(d.Short())
	h.wanted = string(d.Short())
	if d.Bad || h.ID == "" || h.min > h.max {
		return nil, fmt.Errorf("%w: hello", errMalformed)
	}
	return h, nil
}

// readHello reads the first frame of a connection.
func readHello(in *frameReader) (kind, []byte, error) {
	k, body, _, err := in.next()
	if errors.Is(err, errMalformed) {
		err = fmt.Errorf("%w: %w", errNotPeer, err)
	}
	return k, body, explain(err)
}

func encodeRefusal(r *refusal) []byte {
	b := append(openFrame(nil, frameRefuse), byte(r.reason))
	b = binary.AppendUvarint(b, uint64(len(r.detail)))
	return closeFrame(append(b, r.detail...), 0)
}

// printable replaces the unprintable characters in a peer's text.
func printable(text []byte) string {
	return strings.Map(func(c rune) rune {
		if !unicode.IsPrint(c) {
			return utf8.RuneError
		}
		return c
	}, string(text))
}

func decodeRefusal(body []byte) (*refusal, error) {
	d := codec.Reader{Rest: body}
	r := &refusal{reason: reason(d.Uint8()), remote: true}
	r.detail = printable(d.Take(d.Uvarint()))
	if d.Bad {
		return nil, fmt.Errorf("%w: refusal", errMalformed)
	}
	return r, nil
}
