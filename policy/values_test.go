package policy

import (
	"net/netip"
	"testing"
)

func TestValuesGiveEverySource(t *testing.T) {
	t.Parallel()
	v := Values{
		Attrs: map[string]string{"team": "a"}, RequestMethod: "PUT", RequestHost: "Example.com:80", RequestPath: "/x?q=%41&two=1&two=2",
		Headers: map[string]string{"x-api-key": "k", "COOKIE": "a=1; id=2"}, IP: netip.MustParseAddr("2001:db8::1%eth0"),
	}
	for source, want := range map[string]string{
		"attr:team": "attr:team=a", "method": "method=PUT", "host": "host=example.com", "path": "path=/x", "query:q": "query:q=A",
		"query:two": "ip=2001:db8::/64", "header:X-Api-Key": "header:x-api-key=k", "cookie:id": "cookie:id=2", "ip": "ip=2001:db8::/64",
	} {
		p := Default()
		p.Key = []string{source}
		if got := applyOnly(t, validSet(t, p), Request{Attributes: &v}, MatchOptions{}).Key; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
