package core

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// keyPolicies has two policies that differ only in store_keys. Each takes its key from the attribute
// with its own name. Their short periods soon give each key a history.
const keyPolicies = `log: {level: debug}
policies:
  - name: private
    match: {attribute: [{name: private}]}
    key: [attr:private]
` + keyLimits + `  - name: stored
    match: {attribute: [{name: stored}]}
    key: [attr:stored]
    store_keys: true
` + keyLimits

const keyLimits = `    keep_usage: 400d
    limits:
      - {name: yearly, algorithm: quota, rate: 10/year, soft: true, notify_at: [50%]}
      - {name: short, algorithm: quota, rate: 10/1s, soft: true}
`

// erasedWithin is the time that docs/reference/security.md#personal-data states.
const erasedWithin = time.Minute

// Both policies get the same calls, and some calls charge both. The stored keys are the control:
// they show that the search finds a key where there is one.
func TestOnlyStoredKeysReachDisksAndPeers(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const control = "control-key"
	prefixes := map[string]string{"private": mark, "stored": control}
	c := newKeyCluster(t, 3)
	var seen watcher
	search := func(where string, content []byte) {
		seen.look(where, content)
		if !holdsText(content, control) {
			t.Errorf("no stored key is in %s, so the search shows nothing", where)
		}
	}
	searchFiles := func(when string) {
		for _, n := range c.Nodes {
			search("the files of "+n.Name+" "+when, c.files(n))
		}
	}

	// Every node gets every call, so most calls are forwarded.
	for _, n := range c.Nodes {
		for policy, prefix := range prefixes {
			c.useEveryCall(n, policy, prefix)
		}
		for _, suffix := range keysLike("-both") {
			both := c.call(n, "/v1/check", `{"attributes":{"private":%q,"stored":%q},"receipt":true}`, mark+suffix, control+suffix)
			seen.look("a receipt", []byte(both.Receipt))
			c.call(n, "/v1/settle", `{"receipt":%q,"cost":7}`, both.Receipt)
		}
	}
	searchFiles("after the calls")

	harness.SignalAll(c.Nodes[1:], harness.SigStop)
	for policy, prefix := range prefixes {
		c.chargeShare(c.Nodes[0], policy, keysLike(prefix+"-shared"))
	}
	searchFiles("while a share has usage")
	harness.SignalAll(c.Nodes[1:], harness.SigCont)
	c.Agree()
	for policy, prefix := range prefixes {
		c.awaitHistory(c.Nodes[1], policy, keysLike(prefix+"-shared"))
	}

	backup := filepath.Join(t.TempDir(), "usage.backup")
	harness.Administer(c.Nodes[0], new(any), "backup", backup)
	harness.Administer(c.Nodes[1], new(any), "restore", backup)
	search("the backup", testkit.Value(os.ReadFile(backup)))
	searchFiles("after a restore")

	for _, n := range slices.Clone(c.Nodes) {
		c.Stop(n)
		seen.look("the files of the stopped "+n.Name, c.files(n))
		seen.look("the log of "+n.Name, []byte(n.Output()))
		if holdsText([]byte(n.Output()), control) {
			t.Errorf("%s has logged a stored key", n.Name)
		}
	}
	search("the traffic between nodes", c.tap.recorded())
	for _, find := range seen.finds {
		t.Error(find)
	}
}

func TestErasedKeysLeaveEveryNodesFiles(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	eraseAndSearch(t, false)
}

// A node that returns with its old files takes most of the stated minute to rewrite them.
func TestLongUsageErasedWhileANodeIsDown(t *testing.T) {
	harness.Long(t)
	eraseAndSearch(t, true)
}

func eraseAndSearch(t *testing.T, oneIsDown bool) {
	kept := keysLike("kept")
	moved := keysLike(mark + "-moved")
	shared := keysLike(mark + "-shared")
	pending := keysLike(mark + "-pending")

	// The first node owns all keys until the others join. The receipts stay open.
	c := newKeyCluster(t, 1)
	first := c.Nodes[0]
	for _, key := range slices.Concat(kept, moved) {
		c.call(first, "/v1/check", `{"attributes":{"stored":%q},"cost":6,"receipt":true,"id":"first"}`, key)
		c.call(first, "/v1/adjust", `{"policy":"stored","attributes":{"stored":%q},"cost":1,"id":"ticket"}`, key)
	}
	c.requireInFiles(first, moved)
	second := c.Start("n2")
	holder := c.Start("n3")
	c.Agree()
	others := []*harness.Node{first, second}

	// These keys are erased after the share has delivered their usage.
	harness.SignalAll(others, harness.SigStop)
	c.chargeShare(holder, "stored", shared)
	c.requireInFiles(holder, shared)
	harness.SignalAll(others, harness.SigCont)
	c.Agree()
	c.awaitHistory(first, "stored", slices.Concat(moved, shared))

	// These are erased before it can, and must not come back with that usage.
	harness.SignalAll(others, harness.SigStop)
	c.chargeShare(holder, "stored", pending)
	c.requireInFiles(holder, pending)
	holder.Signal(harness.SigStop)
	harness.SignalAll(others, harness.SigCont)
	c.erase(first, pending)
	holder.Signal(harness.SigCont)
	c.Agree()

	if oneIsDown {
		second.Signal(syscall.SIGKILL)
		second.Wait()
		c.Nodes = harness.Without(c.Nodes, second)
	}
	c.erase(first, slices.Concat(moved, shared))
	erased := time.Now()
	if oneIsDown {
		c.Start(second.Name)
		c.Agree()
	}

	for finds := c.marksInFiles(); len(finds) > 0; finds = c.marksInFiles() {
		if time.Since(erased) > erasedWithin {
			t.Fatalf("%v after the erasure: %s", erasedWithin, finds)
		}
		time.Sleep(250 * time.Millisecond)
	}
	t.Logf("the keys had left all files after %.1f s", time.Since(erased).Seconds())

	// What a node still has in memory would show in a list, a backup or the files of an orderly stop.
	var listed []string
	for _, row := range c.rows(holder, "policy=stored&period=all") {
		listed = append(listed, row.Key)
	}
	slices.Sort(listed)
	listed = slices.Compact(listed)
	if !slices.Equal(listed, kept) {
		t.Errorf("the list has the keys %q, want %q", listed, kept)
	}
	var seen watcher
	seen.look("a new backup", first.Get("/v1/backup"))
	nodes := slices.Clone(c.Nodes)
	for _, n := range nodes {
		c.Stop(n)
		seen.look("the files of the stopped "+n.Name, c.files(n))
	}
	c.requireInFiles(nodes[len(nodes)-1], kept)
	for _, find := range seen.finds {
		t.Error(find)
	}
}

// keysLike returns, in order, enough keys that each of three nodes has every role for some of them.
func keysLike(prefix string) (keys []string) {
	for i := range 20 {
		keys = append(keys, fmt.Sprintf("%s-%02d", prefix, i))
	}
	return keys
}

func holdsText(content []byte, text string) bool {
	return slices.ContainsFunc(forms(text), func(form []byte) bool { return bytes.Contains(content, form) })
}

// keyCluster runs keyPolicies. It has no secret, so the traffic between its nodes is not encrypted.
type keyCluster struct {
	*harness.Cluster
	tap peerTap
}

func newKeyCluster(t *testing.T, size int) *keyCluster {
	c := &keyCluster{}
	c.Cluster = harness.StartCluster(t, harness.ClusterOptions{Size: size, Config: keyPolicies, Disks: true, Each: func(s *harness.Setup) {
		*s = c.tap.attach(t, *s)
	}})
	return c
}

// succeed repeats a request while it gets 503, and decodes the response, which must have status 200.
func (c *keyCluster) succeed(what string, result any, request func() (int, []byte, error)) {
	c.T.Helper()
	testkit.Eventually(c.T, what, func() bool {
		status, body, err := request()
		if status == http.StatusServiceUnavailable {
			return false
		}
		if err != nil || status != http.StatusOK {
			c.T.Fatalf("%s: status %d, %v: %s", what, status, err, body)
		}
		testkit.Must(c.T, json.Unmarshal(body, result))
		return true
	})
}

func (c *keyCluster) call(n *harness.Node, path, format string, args ...any) (a harness.Answer) {
	c.T.Helper()
	body := fmt.Sprintf(format, args...)
	c.succeed(path+" "+body, &a, func() (int, []byte, error) { return n.Audited().Post(path, []byte(body)) })
	return a
}

func (c *keyCluster) rows(n *harness.Node, query string) []auditload.Row {
	c.T.Helper()
	var page struct{ Rows []auditload.Row }
	path := "/v1/usage?" + query
	c.succeed(path, &page, func() (int, []byte, error) { return n.Audited().Get(path) })
	return page.Rows
}

// useEveryCall gives each kind of call a key of its own, so that a find says how the key got out.
func (c *keyCluster) useEveryCall(n *harness.Node, policy, prefix string) {
	c.T.Helper()
	target := func(suffix string) string {
		return fmt.Sprintf(`"policy":%[1]q,"attributes":{%[1]q:%[2]q}`, policy, prefix+suffix)
	}
	c.call(n, "/v1/check", `{"policy":%q,"key":%q}`, policy, prefix+"-literal")
	c.call(n, "/v1/check", `{%s,"id":"once"}`, target("-repeated"))
	c.call(n, "/v1/check/batch", `{"checks":[{%s}]}`, target("-batch"))
	c.call(n, "/v1/check", `{%s,"receipt":true}`, target("-open"))
	estimate := c.call(n, "/v1/check", `{%s,"receipt":true}`, target("-settled"))
	c.call(n, "/v1/settle", `{"receipt":%q,"cost":20}`, estimate.Receipt)
	c.call(n, "/v1/adjust", `{%s,"cost":9,"id":"ticket"}`, target("-adjusted"))
	c.call(n, "/v1/adjust", `{%s,"cost":-1}`, target("-adjusted"))
	for _, route := range []string{"peek", "reset", "erase"} {
		c.call(n, "/v1/check", `{%s}`, target("-"+route))
		body := target("-" + route)
		if route == "reset" {
			body += `,"limit":"yearly"`
		}
		c.call(n, "/v1/"+route, `{%s}`, body)
	}
	c.call(n, "/v1/check", `{%s}`, target("-listed"))
	for _, query := range []string{"", "&sort=used", "&key=" + prefix + "-listed"} {
		n.Eventually("list "+policy+query, func() bool { return len(c.rows(n, "policy="+policy+query)) > 0 })
	}
}

// chargeShare checks the keys at a node whose peers are stalled, until its share has admitted each.
func (c *keyCluster) chargeShare(n *harness.Node, policy string, keys []string) {
	c.T.Helper()
	n.Eventually("admit every key from its share", func() bool {
		answers := make([]harness.Answer, len(keys))
		var calls sync.WaitGroup
		for i, key := range keys {
			calls.Go(func() {
				answers[i], _ = harness.Check(n.HTTP, fmt.Sprintf(`{"attributes":{%q:%q},"receipt":%t}`, policy, key, i%2 == 0))
			})
		}
		calls.Wait()
		return !slices.ContainsFunc(answers, func(a harness.Answer) bool { return a.Source != "share" })
	})
}

// awaitHistory waits until each key has usage in a period that has ended.
func (c *keyCluster) awaitHistory(n *harness.Node, policy string, keys []string) {
	c.T.Helper()
	hasEnded := func(row auditload.Row) bool {
		return testkit.Value(time.Parse(time.RFC3339, row.End)).Before(time.Now())
	}
	for _, key := range keys {
		n.Eventually("list an ended period of "+key, func() bool {
			return slices.ContainsFunc(c.rows(n, "policy="+policy+"&key="+key), hasEnded)
		})
	}
}

func (c *keyCluster) erase(n *harness.Node, keys []string) {
	c.T.Helper()
	for _, key := range keys {
		c.call(n, "/v1/erase", `{"policy":"stored","attributes":{"stored":%q}}`, key)
	}
}

// files returns the names and contents of all files in a node's data directory.
func (c *keyCluster) files(n *harness.Node) (all []byte) {
	c.T.Helper()
	err := filepath.WalkDir(c.Disk(n.Name), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		all = slices.Concat(all, []byte(path), content)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		// The node has replaced a file, and the walk may have missed its successor.
		return c.files(n)
	}
	testkit.Must(c.T, err)
	return all
}

func (c *keyCluster) marksInFiles() []string {
	var seen watcher
	for _, n := range c.Nodes {
		seen.look("a file of "+n.Name, c.files(n))
	}
	return seen.finds
}

func (c *keyCluster) requireInFiles(n *harness.Node, keys []string) {
	c.T.Helper()
	content := c.files(n)
	for _, key := range keys {
		if !holdsText(content, key) {
			c.T.Fatalf("the files of %s lack %s", n.Name, key)
		}
	}
}
