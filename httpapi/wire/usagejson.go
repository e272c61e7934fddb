package wire

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// WriteUsagePage writes the JSON response for one page.
func WriteUsagePage(w io.Writer, policyName string, page *policy.UsagePage) error {
	rest, err := writeRows(w, AppendUsageStart(nil, policyName), len(page.Rows), func(b []byte, i int) []byte {
		if i > 0 {
			b = append(b, ',')
		}
		return AppendUsageRow(b, &page.Rows[i])
	})
	if err == nil {
		_, err = w.Write(appendPageEnd(rest, page))
	}
	return err
}

// appendPageEnd appends the JSON that follows the last row of a page.
func appendPageEnd(b []byte, page *policy.UsagePage) []byte {
	b = AppendCompleteSince(append(b, ']'), page.CompleteSince)
	if page.NextCursor != "" {
		b = appendString(append(b, `,"next_cursor":`...), page.NextCursor)
	}
	b = strconv.AppendFloat(append(b, `,"progress":`...), page.Progress, 'f', -1, 64)
	return append(b, "}\n"...)
}

// AppendCompleteSince appends the field for [policy.UsagePage.CompleteSince], unless that is zero.
func AppendCompleteSince(b []byte, since time.Time) []byte {
	if since.IsZero() {
		return b
	}
	return appendTime(append(b, `,"complete_since":`...), since)
}

// AppendUsageStart appends the JSON that comes before the first row.
func AppendUsageStart(b []byte, policyName string) []byte {
	b = appendString(append(b, `{"policy":`...), policyName)
	return append(b, `,"rows":[`...)
}

// AppendUsageRow appends row as a JSON object.
func AppendUsageRow(b []byte, row *policy.UsageRow) []byte {
	b = append(b, '{')
	if row.ID != "" {
		b = appendString(append(b, `"id":`...), row.ID)
		b = append(b, ',')
	}
	if row.Key != "" {
		b = appendString(append(b, `"key":`...), row.Key)
		b = append(b, ',')
	}
	b = appendFingerprint(append(b, `"fingerprint":"`...), row.Fingerprint)
	b = appendString(append(b, `","name":`...), row.Name)
	b = appendString(append(b, `,"unit":`...), row.Unit)
	if row.Tier != "" {
		b = appendString(append(b, `,"tier":`...), row.Tier)
	}
	b = strconv.AppendInt(append(b, `,"limit":`...), row.Limit, 10)
	b = strconv.AppendInt(append(b, `,"used":`...), row.Used, 10)
	b = strconv.AppendInt(append(b, `,"excess":`...), row.Excess, 10)
	if row.Currency != "" {
		b = appendString(append(b, `,"money":{"currency":`...), row.Currency)
		b = AppendCount(append(b, `,"limit":"`...), row, row.Limit)
		b = AppendCount(append(b, `","used":"`...), row, row.Used)
		b = AppendCount(append(b, `","excess":"`...), row, row.Excess)
		b = append(b, `"}`...)
	}
	b = appendTime(append(b, `,"period_start":`...), row.Start)
	b = appendTime(append(b, `,"period_end":`...), row.End)
	b = strconv.AppendBool(append(b, `,"final":`...), row.Final)
	return append(b, '}')
}

// appendFingerprint appends s.String() without allocating.
func appendFingerprint(b []byte, s limiter.Subject) []byte {
	var raw [16]byte
	binary.BigEndian.PutUint64(raw[:8], s.Hi)
	binary.BigEndian.PutUint64(raw[8:], s.Lo)
	return hex.AppendEncode(append(b, "fp:"...), raw[:])
}

// isPlain says which bytes need no escape.
var isPlain = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = c != '"' && c != '\\' && c != '<'
	}
	return plain
}()

// appendString appends s as a JSON string that is safe to print on a terminal.
func appendString(b []byte, s string) []byte {
	for _, c := range []byte(s) {
		if !isPlain[c] {
			quoted, _ := json.Marshal(s) // a string cannot fail
			return append(b, plaintext.EscapeJSON(string(quoted))...)
		}
	}
	b = append(b, '"')
	b = append(b, s...)
	return append(b, '"')
}

func appendTime(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, "null"...)
	}
	b = t.AppendFormat(append(b, '"'), time.RFC3339Nano)
	return append(b, '"')
}

// pageJSON has the fields that ParseUsagePage reads.
type pageJSON struct {
	Rows []struct {
		ID          string `json:"id"`
		Key         string `json:"key"`
		Fingerprint string `json:"fingerprint"`
		Name        string `json:"name"`
		Unit        string `json:"unit"`
		Tier        string `json:"tier"`
		Limit       int64  `json:"limit"`
		Used        int64  `json:"used"`
		Excess      int64  `json:"excess"`
		Money       struct {
			Currency string `json:"currency"`
		} `json:"money"`
		Start time.Time `json:"period_start"`
		End   time.Time `json:"period_end"`
		Final bool      `json:"final"`
	} `json:"rows"`
	NextCursor    string    `json:"next_cursor"`
	Progress      float64   `json:"progress"`
	CompleteSince time.Time `json:"complete_since"`
}

// ParseUsagePage reads what WriteUsagePage has written.
func ParseUsagePage(data []byte) (policy.UsagePage, error) {
	var page pageJSON
	if err := json.Unmarshal(data, &page); err != nil {
		return policy.UsagePage{}, fmt.Errorf("the response is not a page of usage: %w", err)
	}
	// Any other JSON object, such as a proxy's, would look like the end of the list.
	if page.Rows == nil {
		return policy.UsagePage{}, errors.New("the response is not a page of usage: it has no rows field")
	}
	rows := make([]policy.UsageRow, len(page.Rows))
	for i := range page.Rows {
		row := &page.Rows[i]
		fingerprint, ok := limiter.ParseSubject(row.Fingerprint)
		if !ok {
			return policy.UsagePage{}, errors.New("the response is not a page of usage: a row has no valid fingerprint")
		}
		rows[i] = policy.UsageRow{
			ID:          row.ID,
			Key:         row.Key,
			Fingerprint: fingerprint,
			Tier:        row.Tier,
			Name:        row.Name,
			Unit:        row.Unit,
			Currency:    row.Money.Currency,
			Limit:       row.Limit,
			Used:        row.Used,
			Excess:      row.Excess,
			Start:       row.Start,
			End:         row.End,
			Final:       row.Final,
		}
	}
	return policy.UsagePage{Rows: rows, NextCursor: page.NextCursor, Progress: page.Progress, CompleteSince: page.CompleteSince}, nil
}
