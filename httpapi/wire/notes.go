package wire

import (
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// A note is an entry of a snapshot that a client adds unasked, and only if it has something to say.
// A node never reports one as missing. So notes cost no round trip, and work between
// clients and nodes that do not all know them.

func (s *Snapshot) addNote(p part, name string, values ...string) {
	s.entries = append(s.entries, entry{Lookup{p, name}, values})
}

// note returns the values of a note, or nil if there is none.
func (s *Snapshot) note(p part, name string) []string {
	for i := range s.entries {
		if s.entries[i].Lookup == (Lookup{p, name}) {
			return s.entries[i].values
		}
	}
	return nil
}

// noteText returns the value of a note that has one, or "".
func (s *Snapshot) noteText(p part, name string) string {
	if values := s.note(p, name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// noteRequest adds the notes about the whole request.
func (s *Snapshot) noteRequest() {
	if routed, ok := s.source.(httpsyntax.Routed); ok {
		if paths := routed.Paths(); paths.App != "" || len(paths.Others) > 0 {
			s.addNote(partPaths, "", append([]string{paths.App}, paths.Others...)...)
		}
	}
	if record := policy.ChargeRecordOf(s.source); record != nil {
		s.addNote(partCharged, "", policy.EncodeCharged(record.Enclosing))
	}
	if keyed, ok := s.source.(httpsyntax.DefaultKeyed); ok && keyed.AmbiguousKeyHeader() != "" {
		s.addNote(partAmbiguousKeyHeader, "", keyed.AmbiguousKeyHeader())
	}
}

// noteValue adds the notes about a value that has just been read.
func (s *Snapshot) noteValue(l Lookup) {
	if body, ok := s.source.(httpsyntax.BodyDoubts); ok && l.part == partBody {
		switch doubt := body.BodyDoubt(l.name); {
		case doubt.Unreadable:
			s.addNote(partBodyUnreadable, l.name, doubt.Cause)
		case doubt.Cause != "":
			s.addNote(partBodyDoubt, l.name, doubt.Cause)
		}
	}
	if lists, ok := s.source.(httpsyntax.ClaimLists); ok && l.part == partClaim {
		if list := lists.ClaimList(l.name); len(list) > 0 {
			s.addNote(partClaimList, l.name, list...)
		}
	}
}

// Paths implements [httpsyntax.Routed].
func (s *Snapshot) Paths() httpsyntax.Paths {
	all := s.note(partPaths, "")
	if len(all) == 0 {
		return httpsyntax.Paths{}
	}
	others := all[1:]
	return httpsyntax.Paths{App: all[0], Others: others[:min(len(others), httpsyntax.MaxOtherPaths)]}
}

// BodyDoubt implements [httpsyntax.BodyDoubts].
func (s *Snapshot) BodyDoubt(field string) httpsyntax.BodyDoubt {
	if cause := s.noteText(partBodyUnreadable, field); cause != "" {
		return httpsyntax.BodyDoubt{Cause: cause, Unreadable: true}
	}
	return httpsyntax.BodyDoubt{Cause: s.noteText(partBodyDoubt, field)}
}

// ClaimList implements [httpsyntax.ClaimLists].
func (s *Snapshot) ClaimList(name string) []string { return s.note(partClaimList, name) }

// AmbiguousKeyHeader implements [httpsyntax.DefaultKeyed].
func (s *Snapshot) AmbiguousKeyHeader() string { return s.noteText(partAmbiguousKeyHeader, "") }

// Charged implements [policy.ChargeKeeper].
func (s *Snapshot) Charged() *policy.ChargeRecord {
	if s.charged == nil && s.note(partCharged, "") != nil {
		enclosing, _ := policy.DecodeCharged(s.noteText(partCharged, "")) // without them, the check is charged in full
		s.charged = &policy.ChargeRecord{Enclosing: enclosing}
	}
	return s.charged
}
