package faults

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// patientClient outwaits the longest queue of hashes, so that no admission goes unseen.
var patientClient = &http.Client{Timeout: 3 * time.Minute, Transport: harness.Client.Transport}

// appCall is what one caller of a busy application saw.
type appCall struct {
	instance *harness.Node
	user     string
	began    time.Time
	took     time.Duration
	status   int    // 0 if there was no answer
	source   string // of an admission
}

// callApp makes a request that hashes for so many rounds if it is admitted.
func callApp(n *harness.Node, route, user string, rounds int) appCall {
	call := appCall{instance: n, user: user, began: time.Now()}
	url := fmt.Sprintf("http://%s%s?user=%s&rounds=%d", n.HTTP, route, user, rounds)
	if resp, err := patientClient.Post(url, "", nil); err == nil {
		_, _ = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
		call.status = resp.StatusCode
		call.source = resp.Header.Get("Decided-By")
	}
	call.took = time.Since(call.began)
	return call
}

// logIn does not hash, so its latency is that of reaching the handler.
func logIn(n *harness.Node, user string) appCall { return callApp(n, "/login", user, 0) }

func (c appCall) admitted() bool { return c.status == http.StatusOK }

func (c appCall) withoutOwner() bool { return c.source == "share" || c.source == "fail_open" }

func (c appCall) String() string {
	return fmt.Sprintf("%s %s at %s: %d after %v %s",
		stamp(c.began), c.user, c.instance.Name, c.status, c.took.Round(time.Millisecond), c.source)
}

// callRecorder collects concurrent calls. They may be read once the callers have ended.
type callRecorder struct {
	mu    sync.Mutex
	calls appCalls
}

func (r *callRecorder) add(calls ...appCall) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = append(r.calls, calls...)
}

type appCalls []appCall

func (calls appCalls) where(keep func(appCall) bool) appCalls {
	return slices.DeleteFunc(slices.Clone(calls), func(c appCall) bool { return !keep(c) })
}

func (calls appCalls) counts() (counts bulkCounts) {
	for _, c := range calls {
		counts.add(countStatus(c.status))
	}
	return counts
}

// mostPerUser returns the most admissions that one user got.
func (calls appCalls) mostPerUser() (most int) {
	admitted := make(map[string]int)
	for _, c := range calls.where(appCall.admitted) {
		admitted[c.user]++
		most = max(most, admitted[c.user])
	}
	return most
}

func (calls appCalls) percentile(p int) time.Duration {
	if len(calls) == 0 {
		return 0
	}
	var times []time.Duration
	for _, c := range calls {
		times = append(times, c.took)
	}
	slices.Sort(times)
	return times[(len(times)-1)*p/100].Round(time.Millisecond)
}

func (calls appCalls) String() string {
	counts := calls.counts()
	return fmt.Sprintf("200/429/503/none %d/%d/%d/%d, p50/p90/max %v/%v/%v",
		counts.admitted, counts.denied, counts.refused, counts.lost, calls.percentile(50), calls.percentile(90), calls.percentile(100))
}
