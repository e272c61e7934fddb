package config

import (
	regexpsyntax "regexp/syntax"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config/syntax"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/policy"
)

// A reload measures the memory as it reads, parses and decodes, and can give up at any point. Compiling the
// policies and putting them in force cannot be interrupted. So it begins only if there is room for the most that it can
// take, by these sizes. TestCompiledBytesIsAnUpperBound compares them with the real ones.
const (
	// Any value has a place in some table, and its text can be copied in several spellings.
	compiledValueBytes = 200
	compiledTextCopies = 4
	// A policy, and each limit of it or of a tier, also has metrics and a description by which reloads are compared.
	compiledPolicyBytes = 4500
	compiledLimitBytes  = 2900

	compiledExemptionBytes = 1500
	// A condition, a cost, a price set or an override without limits takes more than its few values do.
	compiledEntryBytes = 500
	// Each segment of a path and each label of a host is a node of an index. Validation builds it a second time.
	compiledSegmentBytes = 320
	// A regular expression takes far more than its text, because a repetition such as {32} is written out.
	compiledRegexBytes       = 1500
	compiledLiteralBytes     = 192
	compiledInstructionBytes = 256
)

// indexEntryBytes is what document.child takes for an entry of a large map, while the index grows.
const indexEntryBytes = 96

// tooLargeError says that a file does not fit in the memory.
type tooLargeError struct{ room *resources.Room }

func (e tooLargeError) Error() string { return e.room.Refusal() }

// hasRoom reports whether decoding can go on with n, and allocate that many bytes. If they do not fit, it stops decoding.
func (d *document) hasRoom(n *syntax.Node, path string, bytes int64) bool {
	if !d.hasStopped && !d.room.Has(bytes) {
		d.stop(int(n.Line), path, d.room.Refusal())
	}
	return !d.hasStopped
}

// compiledBytes returns the most memory that a node needs to compile and apply the decoded policies.
func (d *document) compiledBytes() int64 {
	total := d.scalars*compiledValueBytes + d.textBytes*compiledTextCopies
	for i := range d.config.Policies {
		p := &d.config.Policies[i]
		limits := int64(1+len(p.Tiers.Sets)) * int64(len(p.Limits))
		total += compiledPolicyBytes + limits*compiledLimitBytes
		total += int64(len(p.Cost.ByMethod)+len(p.Cost.Named)+len(p.Prices.Sets)) * compiledEntryBytes
		total += compiledMatchBytes(&p.Match)
		if covers := p.Cooldown.Covers; covers != nil {
			total += compiledMatchBytes(covers)
		}
		for j := range p.Overrides {
			if len(p.Overrides[j].Limits) == 0 {
				total += compiledEntryBytes
			}
		}
		for j := range p.Exempt {
			total += compiledExemptionBytes + compiledMatchBytes(&p.Exempt[j].Match)
		}
	}
	return total
}

func compiledMatchBytes(m *policy.Match) int64 {
	segments := strings.Count(m.Path, "/") + strings.Count(m.Host, ".")
	for _, path := range m.Paths {
		segments += strings.Count(path, "/")
	}
	for _, host := range m.Hosts {
		segments += strings.Count(host, ".")
	}
	total := int64(segments)*compiledSegmentBytes + compiledExpressionBytes(m.PathRegex)
	total += int64(len(m.Header)+len(m.Query)+len(m.Attribute)) * compiledEntryBytes
	for _, field := range slices.Concat(m.HeaderRegex, m.QueryRegex, m.AttributeRegex) {
		total += compiledExpressionBytes(field.Regex)
	}
	return total
}

func compiledExpressionBytes(regex string) int64 {
	if regex == "" {
		return 0
	}
	parsed, err := regexpsyntax.Parse(regex, regexpsyntax.Perl)
	if err != nil {
		return 0 // validation reports it
	}
	return compiledRegexBytes + instructionBytes(parsed)
}

// instructionBytes returns the size of the program for re, without compiling it.
func instructionBytes(re *regexpsyntax.Regexp) int64 {
	if re.Op == regexpsyntax.OpLiteral {
		return int64(len(re.Rune)) * compiledLiteralBytes
	}
	// An instruction can have its own copy of a class of characters, and a table of the same length.
	const bytesPerRune = 16
	total := compiledInstructionBytes + int64(len(re.Rune))*bytesPerRune
	for _, part := range re.Sub {
		total += instructionBytes(part)
	}
	if re.Op == regexpsyntax.OpRepeat {
		total *= int64(max(re.Min+1, re.Max))
	}
	return total
}
