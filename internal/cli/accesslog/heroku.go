package accesslog

import "strings"

// The search for a line of the router covers at most this many lines, and maxLine bytes.
const maxRouterSearch = 1000

// herokuSource is what wrote a line of a Heroku log.
type herokuSource uint8

const (
	notHeroku herokuSource = iota
	herokuRouter
	herokuPlatform // messages about dynos and releases
	herokuApp
)

// herokuState keeps a request from counting twice when both the router and the app log it.
// The router's line is used, because it has the client's address.
type herokuState struct {
	source    herokuSource // of the current line
	searched  bool         // the lines ahead have been searched for the router's
	hasRouter bool
}

// herokuSourceOf finds the source in a line's prefix, as "heroku logs" or a log drain writes it.
func herokuSourceOf(prefix string) herokuSource {
	switch {
	case !strings.Contains(prefix, "heroku") && !strings.Contains(prefix, "app"): // the usual prefix
	case strings.Contains(prefix, " heroku[router]") || strings.Contains(prefix, " heroku router "):
		return herokuRouter
	case hasDynoTag(prefix, " heroku[") || strings.Contains(prefix, " host heroku "):
		return herokuPlatform
	case hasDynoTag(prefix, " app[") || strings.Contains(prefix, " host app "):
		return herokuApp
	}
	return notHeroku
}

// hasDynoTag tells app[web.1] from syslog's app[7].
func hasDynoTag(prefix, tag string) bool {
	_, dyno, _ := strings.Cut(prefix, tag)
	return dyno != "" && isLetter(dyno[0])
}

// skipsHeroku reports whether the current line is from Heroku and is not to be counted.
func (p *parser) skipsHeroku() bool {
	h := &p.heroku
	switch {
	case h.source == notHeroku || !p.allows(Logfmt):
		return false
	case h.source == herokuRouter:
		h.hasRouter = true
		return false
	case h.source == herokuApp && !h.hasRouter && !h.searched:
		// The app logs a request before the router does.
		h.searched = true
		for i, size := 0, 0; i < maxRouterSearch && size < maxLine && !h.hasRouter; i++ {
			next, ok := p.lines.peek(i)
			if !ok {
				break
			}
			prefix, _, _ := strings.Cut(next.text, "=")
			h.hasRouter = herokuSourceOf(prefix) == herokuRouter
			size += len(next.text)
		}
	}
	return h.source == herokuPlatform || h.hasRouter
}
