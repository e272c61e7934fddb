package remote

import (
	"fmt"
	"net/url"
	"strings"
)

// NoSuchPath begins the detail with which a node answers a path that it does not serve.
const NoSuchPath = "there is no such path"

// ExplainPath says why a server may have answered target with 404, if the path in the server's own URL is
// a likely cause. Otherwise it returns "". It leaves out the query and any password.
func ExplainPath(server, target string) string {
	base, err := url.Parse(server)
	if err != nil {
		return ""
	}
	prefix := strings.TrimSuffix(base.EscapedPath(), "/")
	if prefix == "" {
		return ""
	}
	path, _, _ := strings.Cut(target, "?")
	missing := strings.TrimSuffix(base.Redacted(), "/") + path

	if at := strings.LastIndex(prefix+"/", "/v1/"); at >= 0 {
		return fmt.Sprintf("%s does not exist; remove %s from the server's address, because the client adds the API's path", missing, prefix[at:])
	}
	return fmt.Sprintf("%s does not exist; remove %s from the server's address, or if a proxy needs it, check that the node is not older than this client", missing, prefix)
}
