package envoy

import (
	"fmt"
	"unsafe"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/murmurate/murmurate/internal/budget"
)

// The numbers of the fields that hold strings, or messages with strings.
const (
	domainField      = 1 // of RateLimitRequest
	descriptorsField = 2
	entriesField     = 1 // of RateLimitDescriptor
	keyField         = 1 // of its Entry
	valueField       = 2
)

// errMalformed has the code that gRPC gives such a message.
var errMalformed = status.Error(codes.Internal, "the message is not a RateLimitRequest in protobuf encoding")

// codec is protobuf, except that it leaves a *message encoded. gRPC unmarshals before it waits for
// the end of a call, so a client could otherwise make the server keep a decoded request.
type codec struct{}

func (codec) Name() string { return "proto" }

// Marshal uses no pool, because gRPC's rounds anything above 32 KiB up to 1 MiB.
func (codec) Marshal(v any) (mem.BufferSlice, error) {
	data, err := proto.Marshal(v.(proto.Message))
	return mem.BufferSlice{mem.SliceBuffer(data)}, err
}

func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	if m, ok := v.(*message); ok {
		m.data = data.Materialize()
		return nil
	}
	if data.Len() > budget.Small {
		return fmt.Errorf("a health or reflection request may have %d bytes", budget.Small)
	}
	return proto.Unmarshal(data.Materialize(), v.(proto.Message))
}

// message is a request to ShouldRateLimit.
type message struct {
	data    []byte // never changes, because the strings of request share its memory
	request rls.RateLimitRequest
}

// decode fills m.request. It differs from proto.Unmarshal in two ways. It counts descriptors and
// entries before it allocates them. And it accepts strings that are not UTF-8, because Envoy copies
// headers into them byte for byte.
func (m *message) decode() error {
	count := 0
	err := eachField(m.data, &m.request, func(number protowire.Number, value []byte) bool {
		switch number {
		case domainField:
			m.request.Domain = sharedString(value)
		case descriptorsField:
			count++
		default:
		}
		return number == domainField || number == descriptorsField
	})
	if err != nil {
		return err
	}
	if count > maxDescriptors {
		return tooManyDescriptors(count)
	}
	descriptors := make([]common.RateLimitDescriptor, count)
	m.request.Descriptors = make([]*common.RateLimitDescriptor, 0, count)
	_ = eachField(m.data, nil, func(number protowire.Number, value []byte) bool {
		if i := len(m.request.Descriptors); number == descriptorsField && err == nil {
			err = decodeDescriptor(&descriptors[i], i, value)
			m.request.Descriptors = append(m.request.Descriptors, &descriptors[i])
		}
		return true
	})
	return err
}

func decodeDescriptor(d *common.RateLimitDescriptor, index int, data []byte) error {
	count := 0
	err := eachField(data, d, func(number protowire.Number, _ []byte) bool {
		if number == entriesField {
			count++
		}
		return number == entriesField
	})
	if err != nil {
		return err
	}
	if count > maxEntries {
		return tooManyEntries(index, count)
	}
	entries := make([]common.RateLimitDescriptor_Entry, count)
	d.Entries = make([]*common.RateLimitDescriptor_Entry, 0, count)
	_ = eachField(data, nil, func(number protowire.Number, value []byte) bool {
		if i := len(d.Entries); number == entriesField && err == nil {
			err = decodeEntry(&entries[i], value)
			d.Entries = append(d.Entries, &entries[i])
		}
		return true
	})
	return err
}

func decodeEntry(e *common.RateLimitDescriptor_Entry, data []byte) error {
	return eachField(data, nil, func(number protowire.Number, value []byte) bool {
		switch number {
		case keyField:
			e.Key = sharedString(value)
		case valueField:
			e.Value = sharedString(value)
		default:
		}
		return true
	})
}

// eachField offers take the length-delimited fields of a message. It merges those that take
// declines, and all other fields, into rest unless that is nil.
func eachField(data []byte, rest proto.Message, take func(protowire.Number, []byte) bool) error {
	for len(data) > 0 {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 || number > protowire.MaxValidNumber {
			return errMalformed
		}
		field := data[:size]
		data = data[size:]
		if kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(field)
			if value, _ := protowire.ConsumeBytes(field[tagSize:]); take(number, value) {
				continue
			}
		}
		if rest != nil && (proto.UnmarshalOptions{Merge: true, DiscardUnknown: true}).Unmarshal(field, rest) != nil {
			return errMalformed
		}
	}
	return nil
}

func sharedString(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b)) //nolint:gosec // see message.data
}

// checkJSONCounts counts the descriptors and entries of a request in JSON without decoding it.
// They are the only objects at their depths. The decoder reports whatever else is wrong.
func checkJSONCounts(body []byte) error {
	const descriptorDepth, entryDepth = 3, 5
	var depth, descriptors, entries int
	for i := 0; i < len(body); i++ {
		switch body[i] {
		case '"':
			for i++; i < len(body) && body[i] != '"'; i++ {
				if body[i] == '\\' {
					i++
				}
			}
		case '[':
			depth++
		case '{':
			depth++
			switch depth {
			case descriptorDepth:
				descriptors++
				entries = 0
			case entryDepth:
				entries++
			}
		case ']', '}':
			depth--
			if depth < entryDepth-1 && entries > maxEntries {
				return tooManyEntries(descriptors-1, entries)
			}
		}
	}
	switch {
	case descriptors > maxDescriptors:
		return tooManyDescriptors(descriptors)
	case entries > maxEntries: // in a body that ends early
		return tooManyEntries(descriptors-1, entries)
	}
	return nil
}

func tooManyDescriptors(n int) error {
	return status.Errorf(codes.InvalidArgument, "the request has %d descriptors: send at most %d", n, maxDescriptors)
}

func tooManyEntries(index, n int) error {
	return status.Errorf(codes.InvalidArgument, "descriptors[%d] has %d entries: send at most %d", index, n, maxEntries)
}
