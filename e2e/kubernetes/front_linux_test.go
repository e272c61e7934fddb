package kubernetes

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// Every row has these two limits, and no count of theirs expires while it runs.
const (
	small      = "small"
	smallLimit = 20
	large      = "large"
	largeLimit = 1_000_000
)

// shape says where a row's nodes run.
type shape int

const (
	daemons  shape = iota // in the chart's pods
	embedded              // in a Go service
	sidecars              // beside a Node.js service
)

// front is how callers reach a row's limits.
type front struct {
	row    *row
	shape  shape
	scheme string
	port   string
	token  string // the check token, if one is needed

	pooled, unpooled *http.Client
}

func (r *row) newFront(shape shape) front {
	f := front{row: r, shape: shape, scheme: "http", port: "8080"}
	if shape == daemons {
		f.port = "7380"
	}
	f.pooled = r.newClient(true, nil)
	f.unpooled = r.newClient(false, nil)
	return f
}

func (r *row) newClient(keepAlive bool, config *tls.Config) *http.Client {
	transport := &http.Transport{
		DialContext: harness.DialInside(r.network), TLSClientConfig: config, DisableKeepAlives: !keepAlive,
		IdleConnTimeout: 4 * time.Second, // see harness.Client
	}
	r.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: 10 * time.Second}
}

// serviceHost returns the address of the callers' Service, once it leads only to pods that answer.
func (f *front) serviceHost() string {
	r := f.row
	r.t.Helper()
	name := "api"
	if f.shape == daemons {
		name = "murmurate"
	}
	var service struct{ Spec struct{ ClusterIP string } }
	testkit.Must(r.t, r.get("/api/v1/namespaces/"+r.namespace+"/services/"+name, &service))
	r.await("kube-proxy to serve "+name, func() error {
		for range 20 { // each connection goes to a random pod
			if a := f.get(service.Spec.ClusterIP, "/readyz"); a.err != nil {
				return a.err
			}
		}
		return nil
	})
	return service.Spec.ClusterIP
}

// answer is what a caller saw.
type answer struct {
	status    int
	remaining int
	body      string
	err       error
}

func (a answer) admitted() bool { return a.status == http.StatusOK }

// denied is true for a spent rate limit, and for a spent quota.
func (a answer) denied() bool {
	return a.status == http.StatusTooManyRequests || a.status == http.StatusForbidden
}

// estimated is true if a daemon has decided without the key's owner.
func (a answer) estimated() bool {
	var decision harness.Answer
	return json.Unmarshal([]byte(a.body), &decision) == nil && !decision.Exact()
}

// fromStandby is true if the decision is that of a daemon that has taken over from the key's owner.
func (a answer) fromStandby() bool {
	var decision harness.Answer
	return json.Unmarshal([]byte(a.body), &decision) == nil && decision.Source == "standby"
}

func (a answer) String() string {
	if a.err != nil {
		return a.err.Error()
	}
	return fmt.Sprintf("%d %.400s", a.status, strings.TrimSpace(a.body))
}

func (f *front) request(method, host, path, body string) *http.Request {
	url := f.scheme + "://" + net.JoinHostPort(host, f.port) + path
	request := testkit.Value(http.NewRequestWithContext(f.row.ctx, method, url, strings.NewReader(body)))
	if f.token != "" {
		request.Header.Set("Authorization", "Bearer "+f.token)
	}
	return request
}

func send(client *http.Client, request *http.Request) answer {
	// The connection's history tells a dropped request from one that was sent as the node closed an unused connection.
	began := time.Now()
	connection := "no connection"
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		connection = fmt.Sprintf("connected after %v, reused: %t, idle for %v", time.Since(began), c.Reused, c.IdleTime)
	}}
	response, err := client.Do(request.WithContext(httptrace.WithClientTrace(request.Context(), trace)))
	if err != nil {
		return answer{err: fmt.Errorf("%w (after %v; %s)", err, time.Since(began), connection)}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return answer{err: err}
	}
	remaining, _ := strconv.Atoi(cmp.Or(response.Header.Get("RateLimit-Remaining"), "-1"))
	return answer{status: response.StatusCode, remaining: remaining, body: string(body)}
}

func (f *front) get(host, path string) answer {
	return send(f.unpooled, f.request(http.MethodGet, host, path, ""))
}

// check makes one call that counts for a key. To a service, a key is a visitor's address.
func (f *front) check(client *http.Client, host, limit string, key int) answer {
	if f.shape == daemons {
		return send(client, f.request(http.MethodPost, host, "/v1/check", fmt.Sprintf(`{"policy":%q,"key":"k%d"}`, limit, key)))
	}
	request := f.request(http.MethodGet, host, "/"+limit, "")
	request.Header.Set("X-Forwarded-For", fmt.Sprintf("198.18.%d.%d", key/256, key%256))
	return send(client, request)
}

// members returns a pod's view of the cluster.
func (f *front) members(p pod) (status harness.ClusterStatus, err error) {
	var text string
	if f.shape == sidecars { // their API listens only inside the pod
		text, err = f.row.attempt("kubectl exec " + p.name() + " -c murmurate -- /murmurate members -o json")
	} else if a := f.get(p.Status.PodIP, "/v1/cluster"); a.status == http.StatusOK {
		text = a.body
	} else {
		err = fmt.Errorf("GET /v1/cluster: %v", a)
	}
	if err != nil {
		return status, err
	}
	return status, json.Unmarshal([]byte(text), &status)
}
