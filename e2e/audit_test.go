package e2e

import (
	"bytes"
	"io"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// auditSkew bounds how far the clocks of nodes on one host differ. They estimate the cluster's
// time from round trips, which a busy host makes uneven.
const auditSkew = 100 * time.Millisecond

// audited returns the node as package auditload uses it.
func (n *node) audited() auditload.Node {
	return auditload.Node{
		Name: n.name,
		Post: func(path string, body []byte) (int, []byte, error) {
			return statusAndBody(client.Post("http://"+n.http+path, "application/json", bytes.NewReader(body)))
		},
		Get: func(path string) (int, []byte, error) {
			return statusAndBody(client.Get("http://" + n.http + path))
		},
	}
}

func statusAndBody(resp *http.Response, err error) (int, []byte, error) {
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp.StatusCode, body, err
}
