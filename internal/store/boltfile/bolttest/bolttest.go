package bolttest

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"testing"

	"go.etcd.io/bbolt"
)

// Put writes each map of records to a bucket, in a transaction of its own. A nil value deletes
// a record. It creates the file if necessary.
func Put(t testing.TB, path, bucket string, transactions ...map[string][]byte) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: 4096, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, records := range transactions {
		err = errors.Join(err, db.Update(func(tx *bbolt.Tx) error { return put(tx, bucket, records) }))
	}
	if err = errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

func put(tx *bbolt.Tx, bucket string, records map[string][]byte) error {
	b, err := tx.CreateBucketIfNotExists([]byte(bucket))
	if err != nil {
		return err
	}
	sums, err := tx.CreateBucketIfNotExists([]byte("sums"))
	if err != nil {
		return err
	}
	for key, value := range records {
		if value == nil {
			err = errors.Join(err, b.Delete([]byte(key)))
		} else {
			err = errors.Join(err, b.Put([]byte(key), Seal(bucket, key, value)))
		}
	}
	var sum uint64
	return errors.Join(err, b.ForEach(func(_, sealed []byte) error {
		sum ^= binary.BigEndian.Uint64(sealed)
		return nil
	}), sums.Put([]byte(bucket), binary.BigEndian.AppendUint64(nil, sum)))
}

// Seal returns a record's value as it is stored, after its checksum.
func Seal(bucket, key string, value []byte) []byte {
	b := append(binary.AppendUvarint(nil, uint64(len(bucket))), bucket...)
	b = append(binary.AppendUvarint(b, uint64(len(key))), key...)
	sum := sha256.Sum256(append(b, value...))
	return append(sum[:8], value...)
}
