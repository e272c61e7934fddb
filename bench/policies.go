package main

import (
	"bufio"
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// tenants is how many values the third key has.
const tenants = 1000

// keyHeaders are the headers from which the first, second and third policy take their keys.
var keyHeaders = []string{"X-Api-Key", "X-User", "X-Tenant"}

// policiesConfig has n policies that all match every request.
func policiesConfig(n int) string {
	var b strings.Builder
	b.WriteString("policies:\n")
	for i, name := range []string{"default", "user", "tenant"}[:n] {
		fmt.Fprintf(&b, "- {name: %s, key: ['header:%s'], %s}\n", name, keyHeaders[i], limitYAML)
	}
	return b.String()
}

// appendKeyOf appends a value of keyHeaders[i].
func appendKeyOf(b []byte, i int, key int64) []byte {
	if keyHeaders[i] == "X-Tenant" {
		return strconv.AppendInt(append(b, "tenant:"...), key%tenants, 10)
	}
	return appendKey(b, key)
}

const slotsYAML = "limits: [{algorithm: concurrency, count: 10000, ttl: 10min}]"

// Per CPU time, these comparisons are the cost of the second run as a multiple of that of the first.
var (
	oneVsThreePolicies = comparison{
		"Three nodes, one policy / three policies",
		run{"Murmurate, three nodes, one policy", &contender{nodes{count: 3, config: policiesConfig(1)}.start}, overHTTP(described{1})},
		run{"Murmurate, three nodes, three policies", &contender{nodes{count: 3, config: policiesConfig(3)}.start}, overHTTP(described{3})},
	}

	slotNodes    = &contender{nodes{count: 3, config: "policies: [{name: default, " + limitYAML + "}, {name: slots, " + slotsYAML + "}]"}.start}
	checkVsLease = comparison{
		"Three nodes, check / acquire and release",
		run{"Murmurate, three nodes, check without a slot", slotNodes, overHTTP(single)},
		run{"Murmurate, three nodes, acquire and release", slotNodes, overLeases},
	}
)

// described is the protocol of checks that describe a request, with a header for each policy.
type described struct{ policies int }

func (d described) appendRequest(b []byte, next func() int64) []byte {
	start := len(b)
	key := next()
	b = append(b, `{"attributes":{"path":"/search","headers":{`...)
	for i, header := range keyHeaders[:d.policies] {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(strconv.AppendQuote(b, header), `:"`...)
		b = append(appendKeyOf(b, i, key), '"')
	}
	b = append(b, "}}}"...)
	return wrapInPost(b, start, single.path)
}

func (d described) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	if err != nil {
		return tally{}, err
	}
	if bytes.Count(r.body, []byte(`"name":`)) != d.policies {
		return tally{}, fmt.Errorf("not decided by %d policies: %.400s", d.policies, r.body)
	}
	return single.count(r.body)
}
