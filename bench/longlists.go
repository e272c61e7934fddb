package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server"
)

// The suffixes of a longList's figures.
const (
	timesOneEntry = " / one: CPU time of a check"
	loadMillis    = ": CPU ms to start"
)

// longList is a kind of configuration, which is measured with many entries and with one.
type longList struct {
	entries int
	what    string
	aim     float64 // for timesOneEntry
	// config has the list in place of LIST, and the key and limit of a policy in place of REST.
	config string
	entry  func(i int) string
	// aimAt changes a request so that entry i matches it. If it is nil, no entry does, as is usual for exemptions.
	aimAt func(v *policy.Values, i int)
	// viaProxy sends the request through the middleware, from its address, instead of calling Node.Check.
	viaProxy bool
}

func (c *longList) name() string { return digits(float64(c.entries)) + " " + c.what }

// numbered returns a function that puts its argument in place of each # of text.
func numbered(text string) func(int) string {
	return func(i int) string { return strings.ReplaceAll(text, "#", fmt.Sprint(i)) }
}

func atPath(path string) func(*policy.Values, int) {
	return func(v *policy.Values, i int) { v.RequestPath = numbered(path)(i) }
}

func atHost(v *policy.Values, i int)    { v.RequestHost = numbered("app.tenant#.example.com")(i) }
func atNetwork(v *policy.Values, i int) { v.IP = listedNetwork(i).Addr() }

// listedNetwork returns one of up to 400,000 disjoint networks. They have nine sizes, as real lists have many.
func listedNetwork(i int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(11 + i>>12), byte(i >> 4), byte(i << 4), 0}), 21+i%9)
}

// unlistedAddress returns an address right before listedNetwork(i), which is in none of those networks.
func unlistedAddress(i int) netip.Addr { return listedNetwork(i).Addr().Prev() }

func withNetwork(text string) func(int) string {
	return func(i int) string { return strings.ReplaceAll(text, "#", listedNetwork(i).String()) }
}

const (
	ofPolicies   = "policies: [LIST]"
	ofExemptions = "policies: [{name: p, REST, exempt: [LIST]}]"
)

var longLists = []longList{
	{entries: 2000, what: "policies with `path_regex`", aim: 3, config: ofPolicies,
		entry: numbered(`{name: p#, match: {path_regex: '^/api/v\d+/items#/\d+$'}, REST}`), aimAt: atPath("/api/v2/items#/42")},
	{entries: 2000, what: "policies with an unanchored `path_regex`", aim: 3, config: ofPolicies,
		entry: numbered(`{name: p#, match: {path_regex: '/(items|parts)#/'}, REST}`), aimAt: atPath("/api/v2/items#/42")},
	{entries: 2000, what: "policies that differ after the fourth segment", aim: 2, config: ofPolicies,
		entry: numbered("{name: p#, match: {path: '/api/v2/orgs/{org}/items#/**'}, REST}"), aimAt: atPath("/api/v2/orgs/acme/items#/42")},
	{entries: 2000, what: "policies with a wildcard host", aim: 2, config: ofPolicies,
		entry: numbered("{name: p#, match: {host: '*.tenant#.example.com'}, REST}"), aimAt: atHost},
	{entries: 10_000, what: "exempt networks", aim: 1.5, config: ofExemptions, entry: withNetwork("{cidr: #}")},
	{entries: 2000, what: "exempt paths", aim: 1.5, config: ofExemptions, entry: numbered("{path: /api/v2/items#/**}")},
	{entries: 2000, what: "exempt header values", aim: 1.5, config: ofExemptions, entry: numbered("{header: [{name: X-Api-Key, value: 'key:#-of-a-partner'}]}")},
	{entries: 10_000, what: "networks in one match", aim: 1.5, config: "policies: [{name: p, REST, match: {cidr: [LIST]}}]",
		entry: withNetwork("#"), aimAt: atNetwork},
	{entries: 2000, what: "paths in one match", aim: 1.5, config: "policies: [{name: p, REST, match: {path: [LIST]}}]",
		entry: numbered("/api/v2/items#/*"), aimAt: atPath("/api/v2/items#/42")},
	{entries: 2000, what: "wildcard hosts in one match", aim: 1.5, config: "policies: [{name: p, REST, match: {host: [LIST]}}]",
		entry: numbered("'*.tenant#.example.com'"), aimAt: atHost},
	{entries: 10_000, what: "trusted proxies", aim: 1.5, config: "http: {trusted_proxies: [LIST]}\npolicies: [{name: p, key: [ip], " + limitYAML + "}]",
		entry: withNetwork("#"), aimAt: atNetwork, viaProxy: true},
	{entries: 30_000, what: "overrides of networks", aim: 1.5, config: "policies: [{name: p, REST, overrides: [LIST]}]",
		entry: withNetwork("{cidr: #, blocked: true}")},
}

func longListAims() (aims []aim) {
	for _, c := range longLists {
		aims = append(aims, aim{figure: c.name() + timesOneEntry, side: atMost, bound: c.aim})
	}
	return aims
}

// longLists compares the checks of two nodes in this process, one with a long list and one with a single entry.
func (l *lab) longLists() error {
	for _, c := range longLists {
		if !l.only.MatchString(c.name()) {
			continue
		}
		if err := l.compareWithOneEntry(&c); err != nil {
			return fmt.Errorf("%s: %w", c.name(), err)
		}
		l.stopAll()
	}
	return nil
}

func (l *lab) compareWithOneEntry(c *longList) error {
	sides := []int{1, c.entries}
	var passes [2]func() error
	for side, entries := range sides {
		s, millis, err := l.startWithList(c, entries)
		if err != nil {
			return err
		}
		if entries > 1 {
			l.figures.add(c.name()+loadMillis, millis)
		}
		passes[side] = l.passOver(c, s, entries)
	}
	const passesPerRun = 100
	var failed error
	for round := range 1 + l.rounds {
		var took [2]float64
		for _, side := range []int{round % 2, 1 - round%2} {
			took[side] = nanosPer(passesPerRun*listCallers, func() {
				for range passesPerRun {
					failed = errors.Join(failed, passes[side]())
				}
			})
		}
		if err := errors.Join(failed, l.ctx.Err()); err != nil {
			return err
		}
		if round > 0 { // the first is a warm-up
			l.figures.add(c.name()+timesOneEntry, took[1]/took[0])
			l.figures.add(c.name()+", with only one"+nanos, took[0])
		}
	}
	return nil
}

// startWithList starts a node from a file with so many entries, and returns the CPU time that this took.
func (l *lab) startWithList(c *longList, entries int) (s *server.Server, millis float64, err error) {
	list := make([]string, entries)
	for i := range list {
		list[i] = c.entry(i)
	}
	config := strings.ReplaceAll(c.config, "LIST", strings.Join(list, ",\n  "))
	config = strings.ReplaceAll(config, "REST", "key: ['header:X-Api-Key'], "+limitYAML)
	file, err := l.writeFile(fmt.Sprintf("list%d.yaml", entries), config)
	if err != nil {
		return nil, 0, err
	}
	took := nanosPer(1, func() {
		s, err = server.Start(l.ctx, server.Options{File: file, NoListen: true, Alone: true, Logger: slog.New(slog.DiscardHandler)})
	})
	if err != nil {
		return nil, 0, err
	}
	l.cleanups = append(l.cleanups, func() { _ = s.Close() }) // it stores nothing
	return s, took / 1e6, nil
}

// listCallers is the number of keys. Their requests are spread over the whole list.
const listCallers = 256

// passOver returns a function that checks one request of each caller. It fails unless all are counted and admitted.
func (l *lab) passOver(c *longList, s *server.Server, entries int) func() error {
	callers := make([]*policy.Values, listCallers)
	for i := range callers {
		callers[i] = &policy.Values{
			RequestMethod: http.MethodGet, RequestHost: "api.example.com", RequestPath: "/api/v2/items/42",
			Headers: map[string]string{"X-Api-Key": string(appendKey(nil, int64(i)))},
			IP:      unlistedAddress(i * 7919 % entries),
		}
		if c.aimAt != nil {
			c.aimAt(callers[i], i*7919%entries)
		}
	}
	if c.viaProxy {
		return l.passThroughProxies(s, callers)
	}
	return func() error {
		for _, v := range callers {
			d, err := s.Node().Check(l.ctx, policy.Request{Attributes: v})
			if err != nil || !d.Allowed || d.Source == limiter.SourceNone {
				return errors.Join(fmt.Errorf("%+v was not counted and admitted", *v), err)
			}
		}
		return nil
	}
}

// passThroughProxies is passOver for requests that a proxy at each caller's address has forwarded.
func (l *lab) passThroughProxies(s *server.Server, callers []*policy.Values) func() error {
	requests := make([]*http.Request, len(callers))
	for i, v := range callers {
		requests[i] = httptest.NewRequestWithContext(l.ctx, v.RequestMethod, v.RequestPath, nil)
		requests[i].RemoteAddr = netip.AddrPortFrom(v.IP, 4711).String()
		requests[i].Header.Set("X-Forwarded-For", fmt.Sprint("203.0.113.", i))
	}
	var served int
	handler := s.Middleware()(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ }))
	return func() error {
		served = 0
		serveAll(handler, requests)
		if served != len(requests) {
			return fmt.Errorf("%d of %d requests were admitted", served, len(requests))
		}
		return nil
	}
}
