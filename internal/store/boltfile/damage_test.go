package boltfile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/store/boltfile/bolttest"
	"github.com/murmurate/murmurate/internal/testkit"
)

// sample is a file of some pages with branches, free pages and two buckets, and
// what is in it.
func sample(t *testing.T) (file []byte, records map[string][]byte) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	records = make(map[string][]byte)
	for i := range 300 {
		key := fmt.Sprintf("key-%03d", i)
		records[key] = sampleValue(key)
	}
	bolttest.Put(t, path, "overrides", records)
	for i := range 50 {
		key := fmt.Sprintf("key-%03d", 3*i)
		delete(records, key)
		bolttest.Put(t, path, "overrides", map[string][]byte{key: nil})
	}
	bolttest.Put(t, path, "small", map[string][]byte{"a": []byte("1")})
	return content(t, path), records
}

func content(t *testing.T, path string) []byte {
	t.Helper()
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// read is Read for a file with the given content, which it creates at path.
func read(t *testing.T, path string, file []byte) (map[string]map[string][]byte, error) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(file); err != nil {
		t.Fatal(err)
	}
	return Read(f)
}

// sampleValue is the one value that a record of a sample ever had.
func sampleValue(key string) []byte { return bytes.Repeat([]byte(key), 9) }

// readDamaged reads a file. Whatever it holds, Read must return no record that was not
// written, and report damage if any is missing.
func readDamaged(t *testing.T, what string, file []byte, written map[string][]byte) (log string, kept int) {
	t.Helper()
	got, damage := read(t, filepath.Join(t.TempDir(), "file"), file)
	for key, value := range got["overrides"] {
		switch {
		case bytes.Equal(written[key], value):
			kept++
		case !bytes.Equal(sampleValue(key), value): // it was removed
			t.Errorf("%s: a record %q that was not written", what, key)
		}
	}
	if damage != nil {
		return damage.Error(), kept
	}
	if kept < len(written) {
		t.Errorf("%s: %d of %d records are lost without a word", what, len(written)-kept, len(written))
	}
	return "", kept
}

func TestIntactFile(t *testing.T) {
	t.Parallel()
	file, records := sample(t)
	if log, kept := readDamaged(t, "whole", file, records); log != "" || kept != len(records) {
		t.Errorf("%d of %d records, %s", kept, len(records), log)
	}
}

func TestTruncatedFiles(t *testing.T) {
	t.Parallel()
	file, records := sample(t)
	head, err := parseMeta(file)
	if err != nil {
		t.Fatal(err)
	}
	step := 97 // every length takes long, and lengths of one page differ little
	for n := 0; n < len(file); n += step {
		log, _ := readDamaged(t, fmt.Sprint("cut to ", n), file[:n], records)
		if inUse := int(head.pages) * pageBytes; (log == "") != (n >= inUse) {
			t.Errorf("cut to %d, %d in use: reported %s", n, inUse, log)
		}
		if n == 2*step { // past the first header
			step = testkit.Pick(t, 10_007, 1531)
		}
	}
}

// A flipped bit costs at most one record, even in the root page.
func TestFlippedBits(t *testing.T) {
	t.Parallel()
	file, records := sample(t)
	random := rand.New(rand.NewPCG(1, 2))
	reported := 0
	flip := func(bit int) {
		damaged := bytes.Clone(file)
		damaged[bit/8] ^= 1 << (bit % 8)
		log, kept := readDamaged(t, fmt.Sprint("bit ", bit), damaged, records)
		if log != "" {
			reported++
		}
		if kept < len(records)-1 {
			t.Errorf("bit %d: %d of %d records are lost", bit, len(records)-kept, len(records))
		}
	}
	for range testkit.Pick(t, 10, 100) {
		flip(random.IntN(8 * len(file)))
	}
	for start := 0; start < len(file); start += pageBytes { // where it hurts most
		for range testkit.Pick(t, 1, 8) {
			flip(8*start + random.IntN(8*(headerBytes+3*elementBytes)))
		}
	}
	if reported == 0 {
		t.Error("no damage was reported")
	}
}

// Damage beyond one flipped bit: page cycles, garbage, and other programs' files.
func TestOtherFiles(t *testing.T) {
	t.Parallel()
	file, records := sample(t)
	random := rand.New(rand.NewPCG(3, 4))
	noise := make([]byte, len(file))
	for i := range noise {
		noise[i] = byte(random.Uint32())
	}
	circle := bytes.Clone(file)
	for start := 2 * pageBytes; start < len(file); start += pageBytes {
		if native.Uint16(circle[start+8:]) == branchPage {
			native.PutUint64(circle[start+headerBytes+8:], native.Uint64(circle[start:]))
		}
	}
	for name, damaged := range map[string][]byte{
		"noise":          noise,
		"a circle":       circle,
		"text":           []byte("not a database\n"),
		"zeros":          make([]byte, len(file)),
		"only the heads": append(bytes.Clone(file[:2*pageBytes]), noise[2*pageBytes:]...),
	} {
		if bytes.Equal(damaged, file) {
			t.Errorf("%s: the file is unchanged", name)
		}
		if log, _ := readDamaged(t, name, damaged, records); log == "" {
			t.Errorf("%s: nothing is reported", name)
		}
	}
}

// A record that reverts to an earlier value matches its own checksum, but not the bucket's sum.
func TestStaleRecordsAreNoticed(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	bolttest.Put(t, path, "overrides", map[string][]byte{"a": []byte("old!"), "b": {2}}, map[string][]byte{"a": []byte("new!")})
	stale := bytes.ReplaceAll(content(t, path), bolttest.Seal("overrides", "a", []byte("new!")), bolttest.Seal("overrides", "a", []byte("old!")))
	log, _ := readDamaged(t, "stale", stale, map[string][]byte{"a": []byte("old!"), "b": {2}})
	if !strings.Contains(log, "records of overrides are missing") {
		t.Errorf("reported: %s", log)
	}
}
