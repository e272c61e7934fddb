package accesslog

import (
	"errors"
	"strings"
)

// splitEnvoy reads Envoy's default format, and Istio's, which adds the fields in braces:
//
//	[time] "request" status flags {details termination "failure"} received sent duration
//	upstream-time "x-forwarded-for" "user agent" "request ID" "authority" "upstream"
//	{cluster upstream-local downstream-local downstream-remote ...}
func (p *parser) splitEnvoy(s string) error {
	n := p.names
	if !strings.HasPrefix(s, "[") {
		return errUnknown
	}
	stamp, s, _ := strings.Cut(s[1:], "] ")
	if !isQuoted(s) {
		return errUnknown
	}
	request, s := cutValue(s)
	if request == "- - -" { // a TCP connection
		return errNoRequest
	}
	status, s := cutWord(s)
	if err := checkStatus(status); err != nil {
		return err
	}
	s = skipWords(s, 1)
	received, _ := cutWord(s)
	istio := !allDigits(received)
	if istio {
		_, s = cutValue(skipWords(s, 2))
	}
	duration, s := cutWord(skipWords(s, 2))
	s = skipWords(s, 1)
	for _, f := range [...]*field{n.forwardedFor, n.agent, n.requestID, n.host} {
		var value string
		quoted := isQuoted(s)
		value, s = cutValue(s)
		if !quoted || s == "" || !allDigits(duration) {
			return errors.New("the fields after the status are not those of Envoy's or Istio's default format")
		}
		p.set(f, value)
	}
	if istio {
		_, s = cutValue(s)
		client, _ := cutWord(skipWords(s, 3))
		p.set(n.client, client)
	}
	p.set(n.time, stamp)
	p.set(n.request, request)
	p.set(n.status, status)
	p.set(n.milliseconds, duration)
	return nil
}
