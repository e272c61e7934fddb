package replication

import (
	"encoding/binary"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

// filler gives every field a valid value other than zero, so that a round trip loses any
// field that a format omits. Wide numbers differ from each other, and increase.
type filler struct{ last int64 }

func (f *filler) fill(v reflect.Value) {
	f.last++
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint8: // most are short enumerations
		v.SetUint(1)
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(f.last))
	case reflect.Int, reflect.Int64:
		v.SetInt(f.last)
		if v.Type() == reflect.TypeFor[time.Duration]() {
			v.SetInt(f.last * int64(time.Second))
		}
	case reflect.String:
		v.SetString(fmt.Sprint("s", f.last))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		f.fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		f.fill(v.Index(0))
		f.fill(v.Index(1))
	case reflect.Array:
		for i := range v.Len() {
			f.fill(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() || field.Anonymous { // the others do not travel
				f.fill(v.Field(i))
			}
		}
		if v.Type() == reflect.TypeFor[ownership.Stray]() { // only a headerPage has the origin
			v.FieldByName("Origin").SetZero()
		}
		if v.Type() == reflect.TypeFor[ownership.Copy]() { // the ledger stores the number of records
			v.FieldByName("Records").SetZero()
		}
		if v.Type() == reflect.TypeFor[ownership.Config]() { // only a down member is replaced
			c := v.Addr().Interface().(*ownership.Config)
			c.Members[0].Replaced = false
			c.Members[1].Status = ownership.Down

			// Only a voter without a disk is a mirror.
			mirror := c.Members[0]
			mirror.Process = ownership.Process{ID: c.Members[1].ID + 1, Instance: ownership.OnlyInstance}
			for i := range c.Members {
				c.Members[i].Guest = false
				c.Members[i].Mirror = false
			}
			c.Members = append(c.Members, mirror)
		}
	case reflect.Interface: // a message's body, which the caller chooses
	default:
		panic("cannot fill a " + v.Type().String())
	}
}

func filled[T any]() *T {
	v := new(T)
	new(filler).fill(reflect.ValueOf(v).Elem())
	return v
}

// sampleItems returns an item of each kind and a message of each type, with all fields set.
func sampleItems() []item {
	request := filled[requestItem]()
	request.From = ownership.Process{} // the transport message's header has it
	records := filled[recordsItem]()
	records.To = ownership.Process{} // likewise
	items := []item{records, filled[changesItem](), request, filled[confirmItem](), filled[pieceItem](), filled[missedItem]()}
	for _, f := range bodies {
		m := filled[ownershipItem]()
		body := reflect.New(f.of).Elem()
		new(filler).fill(body)
		m.From = ownership.Process{}
		m.Body = body.Interface().(ownership.Body)
		if p, carries := carriesCounters(m.Body); carries {
			m.Attached.Partition = p
			m.Attached.Book = new(ledger.Book).Append(nil)
			m.Attached.book, _ = ledger.ReadBook(m.Attached.Book)
		} else {
			m.Attached = nil
		}
		items = append(items, m)
	}
	return items
}

func nameOf(it item) string {
	if m, is := it.(*ownershipItem); is {
		return reflect.TypeOf(m.Body).Name()
	}
	return reflect.TypeOf(it).Elem().Name()
}

func decodeAll(b []byte) (items []item, wellFormed bool) {
	for it, ok := range decodeItems(b) {
		if !ok {
			return items, false
		}
		items = append(items, it)
	}
	return items, true
}

func wantItems(t *testing.T, b []byte, want ...item) {
	t.Helper()
	got, ok := decodeAll(b)
	if !ok || len(got) != len(want) {
		t.Fatalf("decoded %d items, want %d; well-formed: %t", len(got), len(want), ok)
	}
	for i := range got {
		if !reflect.DeepEqual(got[i], want[i]) {
			t.Errorf("%s:\n got %+v\nwant %+v", nameOf(want[i]), got[i], want[i])
		}
	}
}

func TestItemsRoundTrip(t *testing.T) {
	t.Parallel()
	for _, it := range sampleItems() {
		t.Run(nameOf(it), func(t *testing.T) {
			b := appendItem(nil, it)
			wantItems(t, b, it)
			for n := 1; n < len(b); n++ {
				if _, ok := decodeAll(b[:n]); ok {
					t.Errorf("the first %d of %d bytes were accepted", n, len(b))
				}
			}
		})
	}
}

func TestEveryMessageHasAFormat(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("../ownership/message.go")
	if err != nil {
		t.Fatal(err)
	}
	var declared, coded []string
	for _, match := range regexp.MustCompile(`func \((\w+)\) body\(\)`).FindAllSubmatch(source, -1) {
		declared = append(declared, string(match[1]))
	}
	for _, f := range bodies {
		coded = append(coded, f.of.Name())
	}
	slices.Sort(declared)
	slices.Sort(coded)
	if !slices.Equal(coded, declared) {
		t.Errorf("formats exist for %v, want %v", coded, declared)
	}
}

// roundTrip checks that want survives encoding, also with bytes that a later version appends.
func roundTrip[T any](t *testing.T, want *T, code func(*T, *coder)) {
	t.Helper()
	b := encode(nil, func(c *coder) { code(want, c) })
	for _, appended := range []string{"", "later"} {
		got := new(T)
		if !decode(append(b, appended...), func(c *coder) { code(got, c) }) || !reflect.DeepEqual(got, want) {
			t.Errorf("with %q appended:\n got %+v\nwant %+v", appended, got, want)
		}
	}
}

func TestHeaderAnswerAndStateRoundTrip(t *testing.T) {
	t.Parallel()
	a := filled[answer]()
	state := filled[storedState]()
	a.Refusal = len(evictionErrors) - 1
	state.State.Serial = 0 // each run counts its own writes
	// Equal spans in a row are written once.
	state.Copies = append(state.Copies, state.Copies[1], ownership.Copy{})
	roundTrip(t, filled[header](), (*header).code)
	roundTrip(t, a, (*answer).code)
	roundTrip(t, state, (*storedState).code)
	roundTrip(t, new(header), (*header).code)
	roundTrip(t, new(answer), (*answer).code)
	roundTrip(t, new(storedState), (*storedState).code)
}

func TestStateOfAnotherFormatIsRejected(t *testing.T) {
	t.Parallel()
	b := encode(nil, filled[storedState]().code)
	b[0]++
	if decode(b, new(storedState).code) {
		t.Error("it was accepted")
	}
}

// extend appends a field to an encoded record.
func extend(record []byte) []byte {
	_, n := binary.Uvarint(record)
	fields := append(slices.Clone(record[n:]), "later"...)
	return encode(nil, func(c *coder) { c.bytes(&fields) })
}

func TestUnknownItemsAndFieldsAreSkipped(t *testing.T) {
	t.Parallel()
	message := extend(encode(nil, filled[header]().code))
	items := sampleItems()
	for _, it := range items {
		message = append(message, 200, 2, 0xff, 0xff) // an unknown kind with a record of two bytes
		message = append(append(message, byte(it.kind())), extend(appendItem(nil, it)[1:])...)
	}
	h := new(header)
	rest, ok := decodePrefix(message, h.code)
	if !ok || !reflect.DeepEqual(h, filled[header]()) {
		t.Fatalf("header %+v, well-formed: %t", h, ok)
	}
	wantItems(t, rest, items...)

	want := filled[ownership.Config]()
	got := new(ownership.Config)
	b := extend(encode(nil, func(c *coder) { codeConfig(c, want) }))
	if !decode(b, func(c *coder) { codeConfig(c, got) }) || !reflect.DeepEqual(got, want) {
		t.Errorf("configuration %+v, want %+v", got, want)
	}
}

// The machine and the tables rely on the decoder for these checks.
func TestInvalidItemsAreRejected(t *testing.T) {
	t.Parallel()
	message := func(body ownership.Body, attached *payload) item {
		return &ownershipItem{ownership.Message{Body: body}, attached}
	}
	for name, it := range map[string]item{
		"partition too high":          message(ownership.Drop{Partition: ring.Partitions}, nil),
		"negative partition":          &changesItem{Changes: []change{{Partition: -1}}},
		"unknown scope":               &changesItem{Scope: ownership.Provisional + 1},
		"unknown reply":               &confirmItem{Reply: ownership.Confirm + 1},
		"snapshot without counters":   message(ownership.Snapshot{}, nil),
		"counters of other partition": message(ownership.Merge{Partition: 1}, &payload{Partition: 2}),
		"counters on an Ack":          message(ownership.Ack{}, &payload{}),
		"heartbeat without health":    message(ownership.Heartbeat{}, nil),
		"invalid name":                message(ownership.Heartbeat{Health: &ownership.Health{Name: "a b"}}, nil),
		"proposal without value":      message(ownership.Accept{}, nil),
		"configuration of no voters":  message(ownership.Accept{Value: new(ownership.Config)}, nil),
	} {
		if _, ok := decodeAll(appendItem(nil, it)); ok {
			t.Errorf("%s: accepted", name)
		}
	}
}
