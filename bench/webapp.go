package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// store is a server in which an application's limiter counts.
type store struct {
	// start starts a server. A node gets a policy with that count.
	start   func(l *lab, count int) (*system, error)
	address func(*system) string
	// counted returns the number of requests that the server has counted.
	counted func(*lab, *system) (float64, error)
}

var nodeStore = &store{
	start: func(l *lab, count int) (*system, error) {
		config := strings.Replace(policiesConfig(1), fmt.Sprint(limitCount, "/"), fmt.Sprint(count, "/"), 1)
		return nodes{count: 1, config: config}.start(l)
	},
	address: func(s *system) string { return s.http[0] },
	counted: func(_ *lab, s *system) (float64, error) {
		byOwner, err := s.metric("murmurate_decisions_total", `source="owner"`)
		if err != nil {
			return 0, err
		}
		cached, err := s.metric("murmurate_decisions_total", `source="denied_cache"`)
		return byOwner + cached, err
	},
}

var redisStore = &store{
	start:   func(l *lab, _ int) (*system, error) { return l.redisServer() },
	address: func(s *system) string { return s.other },
	counted: (*lab).sumOfRedisCounters,
}

func (l *lab) sumOfRedisCounters(s *system) (float64, error) {
	const script = `
		local sum = 0
		for _, key in ipairs(redis.call('KEYS', '*')) do
			sum = sum + redis.call('GET', key)
		end
		return sum`
	client := redis.NewClient(&redis.Options{Addr: s.other})
	defer func() { _ = client.Close() }() // it has only read
	return client.Eval(l.ctx, script, nil).Float64()
}

// expressCommand also builds the npm package, once.
func (l *lab) expressCommand(port string) ([]string, error) {
	const npmPackage = "../contrib/npm"
	if !l.built[npmPackage] && !l.prebuilt {
		began := time.Now()
		if _, err := l.output("npm", "run", "--prefix", npmPackage, "build"); err != nil {
			return nil, fmt.Errorf("install Node.js, and run npm ci in contrib/npm and e2e/testdata/redis: %w", err)
		}
		l.built[npmPackage] = true
		l.building += time.Since(began)
	}
	script, err := filepath.Abs("frameworks/express.mjs")
	return []string{"env", "NODE_ENV=production", "node", script, port}, err
}

func (l *lab) fastAPICommand(port string) ([]string, error) {
	if _, err := exec.LookPath("uvicorn"); err != nil {
		return nil, fmt.Errorf("install the Python packages uvicorn, fastapi, limits and redis: %w", err)
	}
	checkout, err := filepath.Abs("..")
	return []string{
		"env", "PYTHONPATH=" + filepath.Join(checkout, "contrib/python/src"),
		"uvicorn", "fastapi_app:app", "--app-dir", filepath.Join(checkout, "bench/frameworks"),
		"--port", port, "--log-level", "warning", "--no-access-log",
	}, err
}

// webApp is a running application of ./frameworks, with a store of its own.
type webApp struct {
	limiter appLimiter
	traffic appTraffic
	address string
	process process
	store   []process
	served  int // requests, with those of the warm-up
}

// startWebApp starts an application and its store.
func (l *lab) startWebApp(f framework, limiter appLimiter) (*webApp, error) {
	app := &webApp{limiter: limiter, traffic: f.traffic}
	storeAddress, err := app.startStore(l)
	if err != nil {
		return nil, err
	}
	free, err := l.addresses(1, 1)
	if err != nil {
		return nil, err
	}
	app.address = free[0]
	_, port, _ := net.SplitHostPort(app.address)
	command, err := f.command(l, port)
	if err != nil {
		return nil, err
	}
	env := []string{
		"BENCH_LIMITER=" + limiter.name,
		fmt.Sprint("BENCH_COUNT=", f.traffic.count),
		"BENCH_STORE=" + storeAddress,
		"MURMURATE_SERVER=" + storeAddress,
		"MURMURATE_APPLICATION=bench",
	}
	app.process, err = l.start(env, command...)
	if err != nil {
		return nil, err
	}
	return app, l.awaitPort(app.address)
}

// startStore starts the limiter's store, if it has one, and returns its address.
// The lab's audit then verifies that the store has counted each request once.
func (a *webApp) startStore(l *lab) (string, error) {
	kind := a.limiter.store
	if kind == nil {
		return "", nil
	}
	s, err := kind.start(l, a.traffic.count)
	if err != nil {
		return "", err
	}
	a.store = s.processes
	l.audits = append(l.audits, func() error {
		// A client reports its cached denials up to a second late.
		return l.await("the store's count", func() error {
			counted, err := kind.counted(l, s)
			if err == nil && int(counted) != a.served {
				err = fmt.Errorf("%s: %d requests were served, but %.0f were counted", a.limiter.name, a.served, counted)
			}
			return err
		})
	})
	// On the application's processor, the store would interrupt it at each call and empty its caches.
	return kind.address(s), l.moveToLoadCPU(s.processes[0])
}

func (a *webApp) connect(l *lab, conns int) (*generator, error) {
	request := webRequest{headers: a.limiter.headers, keys: int64(a.traffic.keys)}
	request.denied = a.traffic.baseline == bareRefusal
	if request.denied && a.limiter.store != nil {
		if err := a.spendLimit(l, request); err != nil {
			return nil, err
		}
	}
	return l.newGenerator(request, []string{a.address}, nil, conns)
}

// spendLimit sends the only request of a flood that is admitted, unless that has been done.
func (a *webApp) spendLimit(l *lab, request webRequest) error {
	if a.served > 0 {
		return nil
	}
	request.denied = false
	g, err := l.newGenerator(request, []string{a.address}, nil, 1)
	if err == nil {
		_, _, err = a.serve(g, schedule{length: time.Minute, requests: 1})
	}
	return err
}

// serve makes one run, and returns its number of requests and the CPU time that they took in the store.
func (a *webApp) serve(g *generator, s schedule) (requests int, inStore time.Duration, err error) {
	used, err := during(a.store, func() error {
		got, err := g.run(s)
		requests = got.admitted
		return err
	})
	a.served += requests
	return requests, used.cpu, err
}

// webRequest is the protocol of a webApp's callers.
type webRequest struct {
	headers bool // each response must show that a limit has counted its request
	denied  bool // each response must be a denial
	keys    int64
}

func (w webRequest) appendRequest(b []byte, next func() int64) []byte {
	b = append(b, "GET /search?q=gopher HTTP/1.1\r\nHost: api.example.com\r\nUser-Agent: bench\r\n"+
		"Accept: application/json\r\nAccept-Encoding: gzip\r\nX-Api-Key: "...)
	b = appendKey(b, next()%w.keys)
	return append(b, "\r\n\r\n"...)
}

func (w webRequest) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	switch {
	case err != nil:
		return tally{}, err
	case w.denied && r.status == http.StatusTooManyRequests:
		return tally{admitted: 1}, nil // a tally counts the expected answers
	case w.denied || r.status != http.StatusOK:
		return tally{}, fmt.Errorf("status %d: %.400s", r.status, r.body)
	case w.headers && !r.admitted():
		return tally{}, errors.New("a request was served without being counted")
	}
	return tally{admitted: 1}, nil
}
