package keyspace

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/testkit"
)

var collectionKinds = []Kind{Hash, List, SortedSet, Set}

func open(t testing.TB, v Value, kind Kind) *Elements {
	e := new(Elements)
	if !e.Open(&v, kind) {
		t.Fatal("the value is damaged")
	}
	return e
}

func decoded(v Value) Value { return ReadValue(&codec.Reader{Rest: v.Append(nil)}) }

// model is a collection, and its elements in a slice.
type model struct {
	kind     Kind
	value    Value
	elements []string
}

// flat returns the value as release 0.3 holds it.
func (m model) flat() Value {
	if len(m.elements) == 0 {
		return Value{}
	}
	var offsets []byte
	at := offsetBytes * len(m.elements)
	for _, element := range m.elements {
		offsets = binary.LittleEndian.AppendUint32(offsets, uint32(at))
		at += len(element)
	}
	return Value{Kind: m.kind, Data: string(offsets) + strings.Join(m.elements, "")}
}

func (m model) name(at int) string { return m.elements[at][m.kind.prefix():] }

func elementOf(e Edit) string {
	if e.Scored {
		return string(binary.BigEndian.AppendUint64(nil, uint64(e.Score))) + e.Text
	}
	return e.Text
}

func (m model) edited(t *testing.T, edits []Edit) model {
	testkit.Must(t, open(t, m.value, m.kind).Store(&m.value, edits))
	var elements []string
	next := 0
	for _, e := range edits {
		elements = append(elements, m.elements[next:e.From]...)
		if e.Inserts {
			elements = append(elements, elementOf(e))
		}
		next = e.To
	}
	m.elements = slices.Concat(elements, m.elements[next:])
	return m
}

// anySize returns a number from 1 to 2,048, and mostly a small one.
func anySize(r *rand.Rand) int { return 1 + r.IntN(1<<r.IntN(12)) }

func (m model) randomRemovals(r *rand.Rand) (edits []Edit) {
	width := m.kind.Width()
	for at := r.IntN(2) * anySize(r) * width; at < len(m.elements) && len(edits) < 4; at += (anySize(r) - 1) * width {
		e := Edit{From: at, To: min(at+anySize(r)*width, len(m.elements))}
		if m.kind == Hash && r.IntN(2) == 0 {
			e = Edit{From: at + 1, To: at + 2, Inserts: true, Text: strings.Repeat("v", anySize(r))}
		}
		edits = append(edits, e)
		at = e.To
	}
	return edits
}

// randomInsertions often brings back a name that was removed.
func (m model) randomInsertions(r *rand.Rand) (edits []Edit) {
	used := make(map[string]bool, len(m.elements))
	for at := range m.elements {
		used[m.name(at)] = true
	}
	for range anySize(r) {
		n := r.IntN(6000)
		e := Edit{From: len(m.elements), Inserts: true, Text: fmt.Sprint(n, strings.Repeat("x", n%200))}
		if used[e.Text] {
			continue
		}
		used[e.Text] = true
		switch m.kind {
		case List:
			e.From = r.IntN(len(m.elements) + 1)
		case SortedSet:
			e.Scored = true
			e.Score = ScoreOf(float64(anySize(r) - 9))
			e.From, _ = slices.BinarySearch(m.elements, elementOf(e))
		default:
		}
		e.To = e.From
		edits = append(edits, e)
		if m.kind == Hash {
			edits = append(edits, Edit{From: e.From, To: e.To, Inserts: true})
		}
	}
	if m.kind == SortedSet {
		slices.SortFunc(edits, func(a, b Edit) int { return strings.Compare(elementOf(a), elementOf(b)) })
	}
	slices.SortStableFunc(edits, func(a, b Edit) int { return a.From - b.From })
	return edits
}

func (m model) mustEqual(t *testing.T, v Value) {
	t.Helper()
	if string(v.Append(nil)) != string(m.flat().Append(nil)) {
		t.Fatalf("the value differs from its model of %d elements", len(m.elements))
	}
	if v.Tree != nil {
		checkShape(t, v.Tree.root, v.Tree.root.height())
	}
}

func checkShape(t *testing.T, n *node, height int) {
	oversized := len(n.children) > maxChildren || (n.isLeaf() && n.count > 1 && n.size > maxLeafBytes)
	if n.count == 0 || oversized || n.isLeaf() != (height == 0) {
		t.Fatalf("a node at height %d has %d children, %d elements and %d bytes", height, len(n.children), n.count, n.size)
	}
	for _, child := range n.children {
		checkShape(t, child, height-1)
	}
}

// mustFindNamesOf looks up some names of another version.
func (m model) mustFindNamesOf(t *testing.T, r *rand.Rand, other model) {
	if m.kind == List {
		return
	}
	for at := 0; at < len(other.elements); at += anySize(r) * m.kind.Width() {
		name := other.name(at)
		want := slices.IndexFunc(m.elements, func(element string) bool { return element[m.kind.prefix():] == name })
		if got := open(t, m.value, m.kind).Find(name); got != want {
			t.Fatalf("found %q at %d, want %d", name, got, want)
		}
	}
}

func TestCollectionsAndDeltasFollowAModel(t *testing.T) {
	for seed := range testkit.Pick(t, 4, 8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			m := model{kind: collectionKinds[seed%4]}
			versions := []model{m}
			for range 80 {
				earlier := versions[max(len(versions)-1-r.IntN(5), 0)]
				switch choice := r.IntN(12); {
				case choice == 0: // a program is abandoned
					m = earlier
				case choice == 1:
					m.value = decoded(m.flat())
				case choice < 5:
					m = m.edited(t, m.randomRemovals(r))
				default:
					m = m.edited(t, m.randomInsertions(r))
				}
				versions = append(versions, m)
				m.mustEqual(t, m.value)
				m.mustFindNamesOf(t, r, m)
				m.mustFindNamesOf(t, r, earlier)
				earlier.mustFindNamesOf(t, r, m)

				if earlier.value.Tree != nil && m.value.Tree != nil {
					replica := decoded(earlier.value)
					if !replica.ApplyDelta(m.value.Tree.DeltaFrom(earlier.value.Tree)) {
						t.Fatal("the delta was refused")
					}
					m.mustEqual(t, replica)
				}
			}
		})
	}
}

// slide adds entries with the numbers from first to just before end, one at a time, and keeps the last few.
func slide(t testing.TB, v Value, kind Kind, first, end, keep int) Value {
	for i := first; i < end; i++ {
		e := open(t, v, kind)
		edits := []Edit{{To: max(e.Len()-(keep-1)*kind.Width(), 0)}}
		for range kind.Width() {
			edits = append(edits, Edit{From: e.Len(), To: e.Len(), Inserts: true, Scored: kind == SortedSet, Score: Score(i), Text: fmt.Sprintf("%016d", i)})
		}
		testkit.Must(t, e.Store(&v, edits))
	}
	return v
}

func heapBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // for the pools
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestLogStaysWithinItsMemoryAndSendsOnlyItsChanges(t *testing.T) {
	for _, kind := range collectionKinds {
		for _, n := range testkit.Pick(t, []int{5000}, []int{5000, 12_000}) { // the index has its smallest buckets at the first
			before := heapBytes()
			v := slide(t, Value{}, kind, 0, 2*n, n)
			if used := heapBytes() - before; used > v.Memory() || used < v.Memory()*2/3 {
				t.Errorf("kind %d: %d entries take %d bytes, and count as %d", kind, n, used, v.Memory())
			}
			for i := range 100 {
				next := slide(t, v, kind, 2*n+i, 2*n+i+1, n)
				if delta := next.Tree.DeltaFrom(v.Tree); len(delta) > 64 || next.Work(1) > maxLeafBytes {
					t.Fatalf("kind %d: a delta of %d bytes, and work for %d", kind, len(delta), next.Work(1))
				}
				v = next
			}
		}
	}
}

func TestDamagedInputLeavesAUsableValue(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	damage := func(b []byte) []byte {
		b[r.IntN(1+r.IntN(len(b)))] = byte(r.Uint32())
		return b
	}
	for _, kind := range collectionKinds {
		old := slide(t, Value{}, kind, 0, 300, 300)
		delta := slide(t, old, kind, 300, 302, 300).Tree.DeltaFrom(old.Tree)
		for range 150 {
			edited := old
			if !edited.ApplyDelta(string(damage([]byte(delta)))) && edited != old {
				t.Fatal("a delta was refused, but changed the value")
			}
			for _, v := range []Value{edited, ReadValue(&codec.Reader{Rest: damage(old.Append(nil))})} {
				if v.Tree != nil {
					v = slide(t, v, v.Kind, 400, 402, 299)
					checkShape(t, v.Tree.root, v.Tree.root.height())
				}
			}
		}
	}
}
