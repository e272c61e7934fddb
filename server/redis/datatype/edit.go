package datatype

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

type edit = keyspace.Edit

func remove(r span) edit { return edit{From: r.from, To: r.to} }

func insert(at int, text string) edit { return edit{From: at, To: at, Inserts: true, Text: text} }

func replace(at int, text string) edit { return edit{From: at, To: at + 1, Inserts: true, Text: text} }

// store sets v to s with the edits, which must not overlap. Their indexes are those of s.
// Insertions at the same index keep their order, except in a sorted set.
func (s *sequence) store(v *keyspace.Value, edits ...edit) protocol.Failure {
	kept := 0
	for i := range edits {
		if len(edits[i].Text) > keyspace.MaxValueBytes {
			return errTooLarge
		}
		if s.isChangedBy(&edits[i]) {
			edits[kept] = edits[i]
			edits[kept].Order = int32(kept) // a stable sort is slower
			kept++
		}
	}
	if kept == 0 {
		return ""
	}
	slices.SortFunc(edits[:kept], compareEdits)
	switch err := s.Store(v, edits[:kept]); {
	case err == nil:
		return ""
	case errors.Is(err, keyspace.ErrTooLarge):
		return errCollectionTooLarge
	}
	return errDamaged
}

func (s *sequence) isChangedBy(e *edit) bool {
	if !e.Inserts {
		return e.From < e.To
	}
	return e.From == e.To || e.Text != s.Text(e.From)
}

func compareEdits(a, b edit) int {
	switch {
	case a.From != b.From || a.To != b.To:
		return cmp.Or(a.From-b.From, a.To-b.To)
	case !a.Scored:
		return int(a.Order - b.Order)
	case a.Score != b.Score:
		return cmp.Compare(a.Score, b.Score)
	}
	return strings.Compare(a.Text, b.Text)
}
