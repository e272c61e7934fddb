package e2e

import (
	"bytes"
	"io"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// auditSkew bounds how far the clocks of nodes on one host differ. They estimate the cluster's
// time from round trips, which a busy host makes uneven.
const auditSkew = 100 * time.Millisecond

// audited returns the node as package auditload uses it.
func (n *node) audited() auditload.Node {
	post := func(path string, body []byte) (int, []byte, error) {
		resp, err := client.Post("http://"+n.http+path, "application/json", bytes.NewReader(body))
		if err != nil {
			return 0, nil, err
		}
		defer resp.Body.Close()
		response, err := io.ReadAll(resp.Body)
		return resp.StatusCode, response, err
	}
	return auditload.Node{Name: n.name, Post: post}
}
