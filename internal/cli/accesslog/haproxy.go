package accesslog

import (
	"errors"
	"strings"
)

// splitHAProxy reads the formats of "option httplog" and "option httpslog":
//
//	client:port [time] frontend backend/server TR/Tw/Tc/Tr/Ta status bytes cookie cookie
//	state connections queues [{request captures}] [{response captures}] "request"
func (p *parser) splitHAProxy(s string) error {
	n := p.names
	client, s := cutWord(s)
	client, ok := cutPort(client)
	if !ok || !strings.HasPrefix(s, "[") {
		return errUnknown
	}
	stamp, s := cutWord(s)
	frontend, s := cutWord(s)
	if strings.HasSuffix(frontend, ":") { // a failed connection, such as "SSL handshake failure"
		return errNoRequest
	}
	timers, s := cutWord(skipWords(s, 1))
	switch strings.Count(timers, "/") {
	case 4:
	case 2:
		return errors.New(`the line is from HAProxy's TCP log; requests need "option httplog"`)
	default:
		return errUnknown
	}
	status, s := cutWord(s)
	if err := checkStatus(status); err != nil {
		return err
	}
	cookie, s := cutWord(skipWords(s, 1))
	s = skipWords(s, 4)
	for i := 0; strings.HasPrefix(s, "{"); s = skipSpaces(s) {
		var captures string
		captures, s, _ = strings.Cut(s[1:], "}")
		for value := range strings.SplitSeq(captures, "|") {
			if i < len(n.captures) && len(n.captures[i].uses) > 0 {
				p.set(n.captures[i], unescapeHex(value, "#"))
			}
			i++
		}
	}
	if !isQuoted(s) {
		return errors.New("the line has no request where HAProxy's HTTP log has it")
	}
	request, _, _ := strings.Cut(s[1:], `"`) // HAProxy cuts a long line short of the quote
	p.set(n.client, client)
	p.set(n.time, stamp)
	p.set(n.milliseconds, timers[strings.LastIndexByte(timers, '/')+1:])
	p.set(n.status, status)
	p.set(n.cookie, cookie)
	p.set(n.request, unescapeHex(request, "#"))
	return nil
}
