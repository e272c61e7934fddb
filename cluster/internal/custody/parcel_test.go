package custody

import (
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func samplesOfParcels() []parcel {
	id := limiter.CounterID{Subject: limiter.Subject{Hi: 1, Lo: 2}, Tag: 3, Algorithm: limiter.Quota}
	return []parcel{
		{kind: parcelReport, epoch: 7, partitions: []int{0, 17, 4092}, states: [][]byte{{}, {}, {}}},
		{kind: parcelBatch, epoch: 1 << 63, id: batchID{1, 15: 2}, partitions: []int{3, 4}, states: [][]byte{{1, 2}, {}}, durable: []limiter.CounterID{id, id}},
		{kind: parcelReport, epoch: 7, generations: map[int]uint64{0: 1, 4092: 1 << 50}, set: partitionSet{1, 511: 16}},
		{kind: parcelKept, epoch: 7, id: batchID{9}},
	}
}

func TestParcelsComeAsTheyWere(t *testing.T) {
	t.Parallel()
	for _, want := range samplesOfParcels() {
		b := want.encode()
		if got, ok := decodeParcel(b); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v came as %+v, %t", want, got, ok)
		}
		if _, ok := decodeParcel(append(b, 0)); ok {
			t.Errorf("%+v is taken with a byte behind it", want)
		}
		for cut := range b {
			if _, ok := decodeParcel(b[:cut]); ok {
				t.Errorf("%d of %d bytes are taken for the whole", cut, len(b))
			}
		}
	}
}

// FuzzParcel: whatever comes is refused, or says the same again.
func FuzzParcel(f *testing.F) {
	for _, p := range samplesOfParcels() {
		f.Add(p.encode())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		p, ok := decodeParcel(b)
		if !ok {
			return
		}
		if again, ok := decodeParcel(p.encode()); !ok || !reflect.DeepEqual(again, p) {
			t.Fatalf("%+v says %+v", p, again)
		}
	})
}
