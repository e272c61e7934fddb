package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"time"
)

const gubernatorVersion = "v2.13.0"

// Every contender keeps this limit for each key: all checks are admitted and change a
// counter, and no counter expires.
const (
	limitCount  = 10_000
	limitPeriod = 30 * 24 * time.Hour
)

// gubernator starts nodes with addresses and host names of their own, by which it tells them apart.
func (l *lab) gubernator(nodes int) (*system, error) {
	program, err := l.program(".", "github.com/gubernator-io/gubernator/v2/cmd/gubernator@"+gubernatorVersion)
	if err != nil {
		return nil, err
	}
	s := new(system)
	seed := ""
	for i := range nodes {
		at, err := l.addresses(i+1, 3)
		if err != nil {
			return nil, err
		}
		s.http = append(s.http, at[0])
		if i == 0 {
			s.other = at[1]
			seed = at[2]
		}
		env := []string{
			"GUBER_HTTP_ADDRESS=" + at[0], "GUBER_GRPC_ADDRESS=" + at[1], "GUBER_INSTANCE_ID=" + at[1],
			"GUBER_MEMBERLIST_ADDRESS=" + at[2], "GUBER_MEMBERLIST_BIND_ADDRESS=" + at[2], "GUBER_MEMBERLIST_KNOWN_NODES=" + seed,
			"GUBER_BATCH_TIMEOUT=10s", // by default, a check fails if a peer takes 500 ms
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
func (l *lab) redisServer() (*system, error) { return l.redisWith() }

func (l *lab) redisWith(options ...string) (*system, error) {
	if _, err := exec.LookPath("redis-server"); err != nil {
		return nil, fmt.Errorf("install Redis 8.8 or later: %w", err)
	}
	at, err := l.addresses(1, 1)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(l.dir, "") // or it would load what an earlier start has written
	if err != nil {
		return nil, err
	}
	s := &system{other: at[0]}
	host, port, _ := net.SplitHostPort(at[0])
	if err := s.add(l, nil, append([]string{"redis-server", "--bind", host, "--port", port, "--dir", dir, "--save", ""}, options...)...); err != nil {
		return nil, err
	}
	return s, l.awaitPort(s.other)
}

// redisRate starts Redis, and redis_rate behind net/http in front of it.
func (l *lab) redisRate() (*system, error) {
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
	s.http, err = l.addresses(1, 1)
	if err != nil {
		return nil, err
	}
	if err := s.add(l, nil, append([]string{program, "-listen", s.http[0]}, arguments...)...); err != nil {
		return nil, err
	}
	return s, s.awaitPage(l, "/readyz", "")
}

// emptyService starts a rate limit service for Envoy that decides nothing.
func (l *lab) emptyService() (*system, error) {
	program, err := l.program(".", "./emptyrls")
	if err != nil {
		return nil, err
	}
	at, err := l.addresses(1, 1)
	if err != nil {
		return nil, err
	}
	s := &system{other: at[0]}
	if err := s.add(l, nil, program, "-listen", s.other); err != nil {
		return nil, err
	}
	return s, l.awaitPort(s.other)
}
