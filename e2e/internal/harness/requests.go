package harness

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
)

// ClusterStatus is the part of /v1/cluster that the tests look at.
type ClusterStatus struct {
	Self    string `json:"self"`
	Digest  string `json:"digest"`
	Owner   string `json:"owner"`
	Members []struct {
		ID        string  `json:"id"`
		State     string  `json:"state"`
		Role      string  `json:"role"`
		Reachable bool    `json:"reachable"`
		Owned     float64 `json:"owned"`
		Keys      *int    `json:"keys"` // of Self alone
	} `json:"members"`
}

// IsClient reports whether the named member is listed, and has the client role.
func (s ClusterStatus) IsClient(name string) bool {
	for _, m := range s.Members {
		if m.ID == name {
			return m.Role == "client"
		}
	}
	return false
}

// reachedOwners returns the sorted names of the active owners that the node reaches.
func (s ClusterStatus) reachedOwners() (names []string) {
	for _, m := range s.Members {
		if m.Role == "owner" && m.State == "active" && m.Reachable {
			names = append(names, m.ID)
		}
	}
	slices.Sort(names)
	return names
}

// Status returns the node's view of the cluster.
func (n *Node) Status() ClusterStatus { return n.StatusOf("") }

// StatusOf is Status with a query, which can ask for the owner of a key.
func (n *Node) StatusOf(query string) ClusterStatus {
	n.T.Helper()
	var s ClusterStatus
	body := n.Get("/v1/cluster" + query)
	if err := json.Unmarshal(body, &s); err != nil {
		n.T.Fatalf("/v1/cluster: %v in %s", err, body)
	}
	return s
}

// Active counts the active members that the node reaches.
func (n *Node) Active() int {
	count := 0
	for _, m := range n.Status().Members {
		if m.State == "active" && m.Reachable {
			count++
		}
	}
	return count
}

// Get returns the body of a page, whatever its status.
func (n *Node) Get(path string) []byte {
	n.T.Helper()
	resp, err := Client.Get("http://" + n.HTTP + path)
	if err != nil {
		n.T.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		n.T.Fatal(err)
	}
	return body
}

// Check makes one check, and fails the test unless it gets a decision.
func (n *Node) Check(body string) Answer {
	n.T.Helper()
	a, err := Check(n.HTTP, body)
	if err != nil {
		n.T.Fatal(err)
	}
	return a
}

// Post sends a call, and returns its status and answer.
func (n *Node) Post(path, body string) (status int, answer map[string]any) {
	n.T.Helper()
	resp, err := Client.Post("http://"+n.HTTP+path, "application/json", strings.NewReader(body))
	if err != nil {
		n.T.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		n.T.Fatal(err)
	}
	return resp.StatusCode, answer
}

// PostJSON sends a JSON body and decodes the response into result.
func (n *Node) PostJSON(path, body string, result any) {
	n.T.Helper()
	resp, err := Client.Post("http://"+n.HTTP+path, "application/json", strings.NewReader(body))
	if err != nil {
		n.T.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(result); err != nil || resp.StatusCode != http.StatusOK {
		n.T.Fatalf("POST %s: status %d, error %v", path, resp.StatusCode, err)
	}
}

// SetOverride sets an override for a key.
func (n *Node) SetOverride(policy, key, override string) {
	n.T.Helper()
	req, err := http.NewRequestWithContext(n.T.Context(), http.MethodPut, "http://"+n.HTTP+"/v1/overrides/"+policy+"/"+key, strings.NewReader(override))
	if err != nil {
		n.T.Fatal(err)
	}
	resp, err := Client.Do(req)
	if err != nil {
		n.T.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body)
		n.T.Fatalf("%s: %d %s", override, resp.StatusCode, text)
	}
}

// Denies reports whether n denies a check of the key.
func (n *Node) Denies(policy, key string) bool {
	n.T.Helper()
	return !n.Check(fmt.Sprintf(`{"policy":%q,"key":%q}`, policy, key)).Allowed
}

// KeyCount is how many counters n has.
func (n *Node) KeyCount() int {
	n.T.Helper()
	for _, m := range n.Status().Members {
		if m.ID == n.Name && m.Keys != nil {
			return *m.Keys
		}
	}
	n.T.Fatalf("%s does not say how many keys it has", n.Name)
	return 0
}

// Administer runs a command of the program against n, and decodes its JSON into result.
func Administer(n *Node, result any, args ...string) *exec.Cmd {
	n.T.Helper()
	cmd := exec.Command(Program(n.T), append(args, "-o", "json", "--server", "http://"+n.HTTP)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, result)
	}
	if err != nil {
		n.T.Fatalf("%v: %v: %s%s", args, err, out, stderr.String())
	}
	return cmd
}
