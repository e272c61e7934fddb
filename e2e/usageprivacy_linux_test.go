package e2e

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

// erasedWithin is the time that docs/reference/privacy.md states.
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
		for _, n := range c.nodes {
			search("the files of "+n.name+" "+when, c.files(n))
		}
	}

	// Every node gets every call, so most calls are forwarded.
	for _, n := range c.nodes {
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

	signalAll(c.nodes[1:], sigStop)
	for policy, prefix := range prefixes {
		c.chargeShare(c.nodes[0], policy, keysLike(prefix+"-shared"))
	}
	searchFiles("while a share has usage")
	signalAll(c.nodes[1:], sigCont)
	c.agree()
	for policy, prefix := range prefixes {
		c.awaitHistory(c.nodes[1], policy, keysLike(prefix+"-shared"))
	}

	backup := filepath.Join(t.TempDir(), "usage.backup")
	administer(c.nodes[0], new(any), "backup", backup)
	administer(c.nodes[1], new(any), "restore", backup)
	search("the backup", testkit.Value(os.ReadFile(backup)))
	searchFiles("after a restore")

	for _, n := range slices.Clone(c.nodes) {
		c.end(n)
		seen.look("the files of the stopped "+n.name, c.files(n))
		seen.look("the log of "+n.name, []byte(n.said()))
		if holdsText([]byte(n.said()), control) {
			t.Errorf("%s has logged a stored key", n.name)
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
	long(t)
	eraseAndSearch(t, true)
}

func eraseAndSearch(t *testing.T, oneIsDown bool) {
	kept := keysLike("kept")
	moved := keysLike(mark + "-moved")
	shared := keysLike(mark + "-shared")
	pending := keysLike(mark + "-pending")

	// The first node owns all keys until the others join. The receipts stay open.
	c := newKeyCluster(t, 1)
	first := c.nodes[0]
	for _, key := range slices.Concat(kept, moved) {
		c.call(first, "/v1/check", `{"attributes":{"stored":%q},"cost":6,"receipt":true,"id":"first"}`, key)
		c.call(first, "/v1/adjust", `{"policy":"stored","attributes":{"stored":%q},"cost":1,"id":"ticket"}`, key)
	}
	c.requireInFiles(first, moved)
	second := c.begin("n2")
	holder := c.begin("n3")
	c.agree()
	others := []*node{first, second}

	// These keys are erased after the share has delivered their usage.
	signalAll(others, sigStop)
	c.chargeShare(holder, "stored", shared)
	c.requireInFiles(holder, shared)
	signalAll(others, sigCont)
	c.agree()
	c.awaitHistory(first, "stored", slices.Concat(moved, shared))

	// These are erased before it can, and must not come back with that usage.
	signalAll(others, sigStop)
	c.chargeShare(holder, "stored", pending)
	c.requireInFiles(holder, pending)
	holder.signal(sigStop)
	signalAll(others, sigCont)
	c.erase(first, pending)
	holder.signal(sigCont)
	c.agree()

	if oneIsDown {
		second.signal(syscall.SIGKILL)
		second.end()
		c.nodes = without(c.nodes, second)
	}
	c.erase(first, slices.Concat(moved, shared))
	erased := time.Now()
	if oneIsDown {
		c.begin(second.name)
		c.agree()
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
	seen.look("a new backup", first.get("/v1/backup"))
	nodes := slices.Clone(c.nodes)
	for _, n := range nodes {
		c.end(n)
		seen.look("the files of the stopped "+n.name, c.files(n))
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
	*fleet
	disks string
	tap   peerTap
}

func newKeyCluster(t *testing.T, size int) *keyCluster {
	c := &keyCluster{disks: t.TempDir()}
	c.fleet = newFleet(t, size, func(name string) setup {
		s := configured(t, keyPolicies)
		s.args = append(s.args, "--data-dir", filepath.Join(c.disks, name))
		return c.tap.attach(t, s)
	})
	return c
}

// succeed repeats a request while it gets 503, and decodes the response, which must have status 200.
func (c *keyCluster) succeed(what string, result any, request func() (int, []byte, error)) {
	c.t.Helper()
	testkit.Eventually(c.t, what, func() bool {
		status, body, err := request()
		if status == http.StatusServiceUnavailable {
			return false
		}
		if err != nil || status != http.StatusOK {
			c.t.Fatalf("%s: status %d, %v: %s", what, status, err, body)
		}
		testkit.Must(c.t, json.Unmarshal(body, result))
		return true
	})
}

func (c *keyCluster) call(n *node, path, format string, args ...any) (a answer) {
	c.t.Helper()
	body := fmt.Sprintf(format, args...)
	c.succeed(path+" "+body, &a, func() (int, []byte, error) { return n.audited().Post(path, []byte(body)) })
	return a
}

func (c *keyCluster) rows(n *node, query string) []auditload.Row {
	c.t.Helper()
	var page struct{ Rows []auditload.Row }
	path := "/v1/usage?" + query
	c.succeed(path, &page, func() (int, []byte, error) { return n.audited().Get(path) })
	return page.Rows
}

// useEveryCall gives each kind of call a key of its own, so that a find says how the key got out.
func (c *keyCluster) useEveryCall(n *node, policy, prefix string) {
	c.t.Helper()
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
		c.call(n, "/v1/"+route, `{%s}`, target("-"+route))
	}
	c.call(n, "/v1/check", `{%s}`, target("-listed"))
	for _, query := range []string{"", "&sort=used", "&key=" + prefix + "-listed"} {
		n.eventually("list "+policy+query, func() bool { return len(c.rows(n, "policy="+policy+query)) > 0 })
	}
}

// chargeShare checks the keys at a node whose peers are stalled, until its share has admitted each.
func (c *keyCluster) chargeShare(n *node, policy string, keys []string) {
	c.t.Helper()
	n.eventually("admit every key from its share", func() bool {
		answers := make([]answer, len(keys))
		var calls sync.WaitGroup
		for i, key := range keys {
			calls.Go(func() {
				answers[i], _ = check(n.http, fmt.Sprintf(`{"attributes":{%q:%q},"receipt":%t}`, policy, key, i%2 == 0))
			})
		}
		calls.Wait()
		return !slices.ContainsFunc(answers, func(a answer) bool { return a.Source != "share" })
	})
}

// awaitHistory waits until each key has usage in a period that has ended.
func (c *keyCluster) awaitHistory(n *node, policy string, keys []string) {
	c.t.Helper()
	hasEnded := func(row auditload.Row) bool {
		return testkit.Value(time.Parse(time.RFC3339, row.End)).Before(time.Now())
	}
	for _, key := range keys {
		n.eventually("list an ended period of "+key, func() bool {
			return slices.ContainsFunc(c.rows(n, "policy="+policy+"&key="+key), hasEnded)
		})
	}
}

func (c *keyCluster) erase(n *node, keys []string) {
	c.t.Helper()
	for _, key := range keys {
		c.call(n, "/v1/erase", `{"policy":"stored","attributes":{"stored":%q}}`, key)
	}
}

// files returns the names and contents of all files in a node's data directory.
func (c *keyCluster) files(n *node) (all []byte) {
	c.t.Helper()
	err := filepath.WalkDir(filepath.Join(c.disks, n.name), func(path string, entry fs.DirEntry, err error) error {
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
	testkit.Must(c.t, err)
	return all
}

func (c *keyCluster) marksInFiles() []string {
	var seen watcher
	for _, n := range c.nodes {
		seen.look("a file of "+n.name, c.files(n))
	}
	return seen.finds
}

func (c *keyCluster) requireInFiles(n *node, keys []string) {
	c.t.Helper()
	content := c.files(n)
	for _, key := range keys {
		if !holdsText(content, key) {
			c.t.Fatalf("the files of %s lack %s", n.name, key)
		}
	}
}
