package suggest

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode"
)

// logOf has 20 requests for each path. A %d in a path is different in each, and so is a %s,
// which becomes a word.
func logOf(paths ...string) (rs records) {
	for i := range 20 {
		for _, path := range paths {
			path = strings.NewReplacer("%d", fmt.Sprint(7*i), "%s", "name"+string(rune('a'+i))).Replace(path)
			rs = append(rs, request(i, time.Duration(len(rs))*time.Second, path))
		}
	}
	return rs
}

func TestRoutes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ paths, want string }{
		{"/ /login /v1/users/%d /v1/users/%d/orders?page=2 /%s", "root=/ login=/login v1-users-id=/v1/users/* v1-users-id-orders=/v1/users/*/orders other=-4"},
		{"/o/3f2b8c1e-9a4d-4c6b-8e21-0d5f7a9b1c%d /d/2024-03-%d /t/AbCdEfGhIjKlMnOp1Q%d /u/%s@example.com", "d-id=/d/* o-id=/o/* t-id=/t/* u-id=/u/*"},
		{"/users/%d /users/me", "users-id=/users/*-1 users-me=/users/me"},
		{"/blog/%s /img/logo.png /app.js /oauth2/token", "blog=/blog/** img=/img/** oauth2-token=/oauth2/token other=-3"},
		{"/api/a /api/%s /api/x%s /api/y%s", "api-a=/api/a other=-1"},
		{"/Login /Login /login //Login/ /%4Cogin;a=b http://example.com/Login", "login=/Login other=-1"},
		{"/a/b/c/d/e/f/g/h", "a-b-c-d-e-f=/a/b/c/d/e/f/**"},
		{"/other /inline /a-b /a/b /2fa /null /caf%C3%A9", "route-2fa=/2fa a-b=/a-b a-b-2=/a/b caf=/caf%C3%A9 inline-2=/inline null=/null other-2=/other"},
		{"/%s", "suggested="},
		{"* ", "suggested="},
	} {
		rs := logOf(strings.Split(c.paths, " ")...)
		r := suggested(t, rs, Options{PerRoute: true, Headroom: onePercent})
		checkPromise(t, rs, r)
		var got []string
		for _, p := range r.Policies {
			got = append(got, strings.TrimSuffix(fmt.Sprintf("%s=%s-%d", p.Name, p.Path, len(p.Exempt)), "-0"))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.paths, strings.Join(got, " "), c.want)
		}
	}
}

func TestOnlyTheBusiestRoutesAreKept(t *testing.T) {
	t.Parallel()
	paths := []string{"/api/busy", "/api/busy"}
	for i := range 40 {
		paths = append(paths, fmt.Sprint("/api/e", i))
	}
	r := suggested(t, logOf(paths...), Options{PerRoute: true})
	if len(r.Policies) != maxRoutes+1 || r.Policies[0].Path != "/api/busy" {
		t.Error(r.YAML())
	}
}

func TestHostilePathsStayOutOfTheConfiguration(t *testing.T) {
	t.Parallel()
	for _, segment := range []string{
		"a\nhttp: {listen: x}", "a%0Ab", `a"b`, "a'b", "a\\", "a%23b", "{id}", "${HOME}", "**", "a*", ":id", "\x1b[2J",
		"a\u202e", "a\u2028", "\xff", "%", "%2F", "..a", "a b", "<script>", strings.Repeat("a", 5000),
	} {
		rs := logOf("/x/"+segment, "/y")
		r := suggested(t, rs, Options{PerRoute: true, Headroom: onePercent})
		checkPromise(t, rs, r)
		if r.Policies[0].Path != "/x/*" || strings.ContainsFunc(r.YAML(), func(c rune) bool { return c > unicode.MaxASCII || (c < ' ' && c != '\n') }) {
			t.Errorf("%q\n%s", segment, r.YAML())
		}
	}
}

func TestPathTreeIsBounded(t *testing.T) {
	t.Parallel()
	var tree pathTree
	word := strings.NewReplacer("0", "g", "1", "h", "2", "i", "3", "j", "4", "k", "5", "l", "6", "m", "7", "n", "8", "o", "9", "p")
	for i := range maxNodes / 2 {
		tree.add("/" + word.Replace(fmt.Sprint(i)) + "/a/b/c/d")
		if i > maxNodes/4 && i%10 == 0 {
			tree.add("/late")
		}
	}
	if routes := tree.routes(); tree.root.prune(0) > maxNodes+maxDepth || fmt.Sprint(routes) != "[/late]" {
		t.Errorf("%d nodes, routes %v", tree.root.prune(0), routes)
	}
}
