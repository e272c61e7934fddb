package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

const gubernatorVersion = "v2.13.0"

// Every contender keeps this limit for each key: all checks are admitted and change a
// counter, and no counter expires.
const (
	limitCount  = 10_000
	limitPeriod = 30 * 24 * time.Hour
)

// policies has a deadline that three nodes on one overloaded processor can keep.
var policies = fmt.Sprintf(`cluster: {deadline: 1s}
policies:
  - {name: default, limits: [{algorithm: token_bucket, rate: %d/%.0fh}]}
  - {name: hot, limits: [{algorithm: token_bucket, rate: %d/s, burst: %d}]}
  - {name: once, limits: [{algorithm: token_bucket, rate: 1/24h}]}
`, limitCount, limitPeriod.Hours(), hotRate, hotBurst)

// system is a contender that runs.
type system struct {
	processes []process
	http      []string // by node
	other     string   // where its first node speaks gRPC, or Redis
}

// add starts a process of s.
func (s *system) add(l *lab, env []string, command ...string) error {
	p, err := l.start(env, command...)
	s.processes = append(s.processes, p)
	return err
}

// awaitPage waits until each node of s answers a GET with a page that matches.
func (s *system) awaitPage(l *lab, path, pattern string) error {
	return l.await(path, func() error {
		for _, addr := range s.http {
			if page, err := get(addr, path); err != nil {
				return err
			} else if !regexp.MustCompile(pattern).Match(page) {
				return fmt.Errorf("%s says %s", addr, page)
			}
		}
		return nil
	})
}

// awaitPort waits until s accepts connections for gRPC or Redis.
func (s *system) awaitPort(l *lab) error {
	return l.await(s.other, func() error {
		conn, err := new(net.Dialer).DialContext(l.ctx, "tcp", s.other)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// murmurate starts the nodes n0, n1 and so on.
func (l *lab) murmurate(nodes int) (*system, error) {
	program, err := l.program("..", "./cmd/murmurate")
	if err != nil {
		return nil, err
	}
	config := filepath.Join(l.dir, "murmurate.yaml")
	if err := os.WriteFile(config, []byte(policies), 0o600); err != nil {
		return nil, err
	}
	s, command := new(system), []string{program, "serve", "--config", config}
	for i := range nodes {
		at, err := l.addresses(1, 3)
		if err != nil {
			return nil, err
		}
		if err := s.add(l, nil, append(command, "--name", fmt.Sprint("n", i), "--http", at[0], "--gossip", at[1], "--peer", at[2])...); err != nil {
			return nil, err
		}
		s.http, command = append(s.http, at[0]), append(command, "--join", at[1])
		if err := s.awaitPage(l, "/readyz", ""); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// gubernator starts nodes with addresses and host names of their own, by which it tells them apart.
func (l *lab) gubernator(nodes int) (*system, error) {
	program, err := l.program(".", "github.com/gubernator-io/gubernator/v2/cmd/gubernator@"+gubernatorVersion)
	if err != nil {
		return nil, err
	}
	s, seed := new(system), ""
	for i := range nodes {
		at, err := l.addresses(i+1, 3)
		if err != nil {
			return nil, err
		}
		if s.http = append(s.http, at[0]); i == 0 {
			s.other, seed = at[1], at[2]
		}
		env := []string{
			"GUBER_HTTP_ADDRESS=" + at[0], "GUBER_GRPC_ADDRESS=" + at[1], "GUBER_INSTANCE_ID=" + at[1],
			"GUBER_MEMBERLIST_ADDRESS=" + at[2], "GUBER_MEMBERLIST_BIND_ADDRESS=" + at[2], "GUBER_MEMBERLIST_KNOWN_NODES=" + seed,
			"GUBER_CACHE_SIZE=2000000", "GUBER_LOG_LEVEL=error", "OTEL_TRACES_EXPORTER=none", "OTEL_TRACES_SAMPLER=always_off",
		}
		if err := s.add(l, env, "unshare", "--map-root-user", "--uts", "sh", "-c", `hostname "$0" && exec "$1"`, fmt.Sprint("g", i), program); err != nil {
			return nil, err
		}
		if err := s.awaitPage(l, "/v1/HealthCheck", fmt.Sprintf(`"peer_count":\s*%d`, i+1)); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (l *lab) trivial() (*system, error) { return l.front(new(system), "./trivial") }

// redisServer starts a server that keeps nothing on disk.
func (l *lab) redisServer() (*system, error) {
	at, err := l.addresses(1, 1)
	if err != nil {
		return nil, err
	}
	s := &system{other: at[0]}
	host, port, _ := net.SplitHostPort(at[0])
	if err := s.add(l, nil, "redis-server", "--bind", host, "--port", port, "--save", ""); err != nil {
		return nil, err
	}
	return s, s.awaitPort(l)
}

// redis starts a server with redis_rate behind net/http before it.
func (l *lab) redis() (*system, error) {
	s, err := l.redisServer()
	if err != nil {
		return nil, err
	}
	return l.front(s, "./redisrate", "-redis", s.other, "-count", fmt.Sprint(limitCount), "-period", limitPeriod.String())
}

// front adds one of this module's HTTP servers to s.
func (l *lab) front(s *system, pkg string, arguments ...string) (*system, error) {
	program, err := l.program(".", pkg)
	if err != nil {
		return nil, err
	}
	if s.http, err = l.addresses(1, 1); err != nil {
		return nil, err
	}
	if err := s.add(l, nil, append([]string{program, "-listen", s.http[0]}, arguments...)...); err != nil {
		return nil, err
	}
	return s, s.awaitPage(l, "/readyz", "")
}
