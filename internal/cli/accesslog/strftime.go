package accesslog

import (
	"cmp"
	"fmt"
	"strings"
)

// timePiece is a part of a time that Apache logs with %{FORMAT}t. One time can be spread over
// several directives, as in %{%d/%b/%Y %T}t.%{msec_frac}t %{%z}t.
type timePiece uint8

const (
	noPiece timePiece = iota
	pieceYear
	pieceMonth
	pieceDay
	pieceHour
	pieceHour12
	pieceMeridiem
	pieceMinute
	pieceSecond
	pieceFraction
	pieceOffset
	pieceZoneName
	pieceEpoch
	timePieces
)

// strftimeShorthands are the conversions that stand for other text, in the C locale.
var strftimeShorthands = map[byte]string{
	'F': "%Y-%m-%d", 'T': "%H:%M:%S", 'X': "%H:%M:%S", 'R': "%H:%M", 'r': "%I:%M:%S %p", 'D': "%m/%d/%y", 'x': "%m/%d/%y",
	'c': "%a %b %e %H:%M:%S %Y", 't': "\t",
}

var strftimeConversions = map[byte]struct {
	piece timePiece
	shape shape
	width int
}{
	'Y': {pieceYear, shapeDigits, 4}, 'y': {pieceYear, shapeDigits, 2},
	'm': {pieceMonth, shapeDigits, 2}, 'b': {pieceMonth, shapeLetters, 3}, 'h': {pieceMonth, shapeLetters, 3}, 'B': {pieceMonth, shapeLetters, 9},
	'd': {pieceDay, shapeDigits, 2}, 'e': {pieceDay, shapeDigits, 2},
	'H': {pieceHour, shapeDigits, 2}, 'k': {pieceHour, shapeDigits, 2},
	'I': {pieceHour12, shapeDigits, 2}, 'l': {pieceHour12, shapeDigits, 2},
	'p': {pieceMeridiem, shapeLetters, 2}, 'P': {pieceMeridiem, shapeLetters, 2},
	'M': {pieceMinute, shapeDigits, 2}, 'S': {pieceSecond, shapeDigits, 2}, 's': {pieceEpoch, shapeDigits, 10},
	'z': {pieceOffset, shapeZone, 0}, 'Z': {pieceZoneName, shapeZone, 0},
	'a': {noPiece, shapeLetters, 3}, 'A': {noPiece, shapeLetters, 9},
}

// addStrftime adds a copy of v for each conversion in format. An unknown one is skipped.
func (t *template) addStrftime(v variable, format string) {
	for {
		text, rest, _ := strings.Cut(format, "%")
		t.addText(text)
		rest = strings.TrimLeft(rest, "-_0^#EO") // flags change only padding and case
		if rest == "" {
			return
		}
		if short, ok := strftimeShorthands[rest[0]]; ok {
			t.addStrftime(v, short)
		} else if rest[0] == '%' {
			t.addText("%")
		} else {
			c := strftimeConversions[rest[0]]
			v.piece = c.piece
			v.shape = c.shape
			v.width = c.width
			t.add(v)
		}
		format = rest[1:]
	}
}

// chooseClock keeps the pieces of the request's time, or else those of the response's, and returns
// the name of a field for them. If there are pieces and they make no whole time, it says why.
func (t *template) chooseClock() (name string, err error) {
	for _, atEnd := range []bool{false, true} {
		var has [timePieces]bool
		written := ""
		for _, v := range t.variables {
			if v.piece != noPiece && v.atEnd == atEnd {
				has[v.piece] = true
				written = cmp.Or(written, v.written)
			}
		}
		if missing := missingPiece(has); missing != "" {
			if written != "" {
				err = fmt.Errorf("the time in %s has no %s", written, missing)
			}
			continue
		}
		t.dropPieces(func(v *variable) bool { return v.atEnd != atEnd })
		if !atEnd && (has[pieceOffset] || has[pieceEpoch]) {
			return "start_time", nil
		}
		return "datetime", nil // ranks below %t, which has a zone
	}
	t.dropPieces(func(*variable) bool { return true })
	return "", err
}

func (t *template) dropPieces(drop func(*variable) bool) {
	for i := range t.variables {
		if v := &t.variables[i]; drop(v) {
			v.piece = noPiece
		}
	}
}

func missingPiece(has [timePieces]bool) string {
	switch {
	case has[pieceEpoch]:
		return ""
	case !has[pieceYear]:
		return "year"
	case !has[pieceMonth] || !has[pieceDay]:
		return "month and day"
	case (!has[pieceHour] && !has[pieceHour12]) || !has[pieceMinute]:
		return "hour and minute"
	case !has[pieceHour] && !has[pieceMeridiem]:
		return "AM or PM, so it is ambiguous"
	}
	return ""
}

// joinPieces writes a time in a form that timeParser reads.
func joinPieces(p *[timePieces]string) string {
	fraction := cmp.Or(p[pieceFraction], "0")
	if p[pieceEpoch] != "" {
		return p[pieceEpoch] + "." + fraction
	}
	year := p[pieceYear]
	hour := p[pieceHour]
	meridiem := ""
	if len(year) == 2 {
		year = "20" + year
	}
	if hour == "" {
		hour = p[pieceHour12]
		meridiem = p[pieceMeridiem]
	}
	twoDigits := func(s string) string { return "00"[min(len(s), 2):] + s }
	return year + "-" + p[pieceMonth] + "-" + p[pieceDay] + " " + hour + ":" + twoDigits(p[pieceMinute]) + ":" + twoDigits(p[pieceSecond]) +
		"." + fraction + meridiem + " " + cmp.Or(p[pieceOffset], p[pieceZoneName])
}
