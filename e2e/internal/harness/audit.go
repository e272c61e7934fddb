package harness

import (
	"bytes"
	"io"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// AuditSkew bounds how far the clocks of nodes on one host differ. They estimate the cluster's
// time from round trips, which a busy host makes uneven.
const AuditSkew = 100 * time.Millisecond

// Audited returns the node as package auditload uses it.
func (n *Node) Audited() auditload.Node {
	return auditload.Node{
		Name: n.Name,
		Post: func(path string, body []byte) (int, []byte, error) {
			return statusAndBody(Client.Post("http://"+n.HTTP+path, "application/json", bytes.NewReader(body)))
		},
		Get: func(path string) (int, []byte, error) {
			return statusAndBody(Client.Get("http://" + n.HTTP + path))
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
