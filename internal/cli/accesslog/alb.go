package accesslog

import (
	"errors"
	"time"
)

// splitALB reads the log of an AWS Application Load Balancer:
//
//	type time balancer client:port target:port request-time target-time response-time status
//	target-status received sent "request" "user agent" cipher protocol target-group "trace"
//	"domain" "certificate" priority creation-time ...
func (p *parser) splitALB(s string) error {
	n := p.names
	kind, s := cutWord(s)
	switch kind {
	case "http", "https", "h2", "grpcs", "ws", "wss":
	default:
		return errUnknown
	}
	stamp, s := cutWord(s)
	client, s := cutWord(skipWords(s, 1))
	s = skipWords(s, 1)
	var duration time.Duration
	for range 3 {
		var seconds string
		seconds, s = cutWord(s)
		if seconds == "" {
			return errUnknown
		}
		duration += parseDuration(seconds, time.Second) // -1 if no target answered
	}
	status, s := cutWord(s)
	if err := checkStatus(status); err != nil {
		return err
	}
	s = skipWords(s, 3)
	if !isQuoted(s) {
		return errors.New("the line has no request where an ALB log has it")
	}
	request, s := cutValue(s)
	agent, s := cutValue(s)
	for range 7 {
		_, s = cutValue(s)
	}
	// The first time is that of the response. Older logs have no other. Both are in UTC and
	// of one length, so they compare as text.
	if created, _ := cutWord(s); len(created) == len(stamp) && created < stamp && p.isRecent(created, stamp) {
		stamp = created
	}
	client, _ = cutPort(client)
	p.set(n.client, client)
	p.set(n.time, stamp)
	p.set(n.status, status)
	p.set(n.request, unescape(request))
	p.set(n.agent, unescape(agent))
	p.record.Duration = duration
	return nil
}

// isRecent reports whether a request that ended at end can have started at start.
func (p *parser) isRecent(start, end string) bool {
	const day = len(time.DateOnly)
	if len(end) > day && start[:day] == end[:day] {
		return true
	}
	from, err := p.times.parse(start, "")
	to, _ := p.times.parse(end, "")
	return err == nil && to.Sub(from) <= maxDuration
}
