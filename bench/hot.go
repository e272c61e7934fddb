package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const (
	hotRate, hotBurst = 1000, 100
	// A denied key gets hammerRate checks a second, in batches of hammerBatch.
	hammerRate, hammerBatch = 20_000, 4
)

// The figures of hot keys.
const (
	hotRun      = "Hot key"
	hotOffered  = "Hot key: offered/s"
	hotExcess   = "Hot key: admitted beyond the limit"
	hotNoHop    = "Hot key: % without a hop"
	hotMessages = "Hot key: calls between nodes/s"
	hotMoving   = "Moving key: % admitted"
	hammered    = "Denied key: offered/s"
	ownerCPU    = "Denied key: owner's CPU / idle"
)

var hotConfig = fmt.Sprintf(`policies:
  - {name: hot, limits: [{algorithm: token_bucket, rate: %d/s, burst: %d}]}
  - {name: once, limits: [{algorithm: token_bucket, rate: 1/24h}]}
`, hotRate, hotBurst)

func (l *lab) hotKeys() error {
	s, err := nodes{count: 3, config: hotConfig}.start(l)
	if err != nil {
		return err
	}
	if err := errors.Join(l.tenfold(s, 0), l.hammer(s)); err != nil || !l.lastStart {
		return err
	}
	return l.moving(s, -1)
}

// mayDeny is a jsonAPI whose denials are not errors.
type mayDeny struct{ jsonAPI }

func (a *mayDeny) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	if err != nil {
		return tally{}, err
	}
	count := func(sign string) int { return bytes.Count(r.body, []byte(sign)) }
	admitted := count(`"denied_by":[]`)
	if count(`"denied_by":[`) != a.size {
		return tally{}, fmt.Errorf("not decided: %.400s", r.body)
	}
	return tally{admitted: admitted, shares: min(admitted, count(`"source":"share"`))}, nil
}

// offer sends requests for one key at a fixed rate, spread over addrs. It returns their
// outcome, and the time that they took.
func (l *lab) offer(api jsonAPI, policy string, key int64, addrs []string, rate, requests int) (tally, time.Duration, error) {
	api.before = `{"policy":"` + policy + `","key":"`
	g, err := l.newGenerator(&mayDeny{api}, addrs, nil, 30)
	if err != nil {
		return tally{}, 0, err
	}
	g.nextKey = func() int64 { return key }
	began := time.Now()
	got, err := g.run(schedule{length: time.Minute, requests: requests, rate: float64(rate)})
	return got, time.Since(began), err
}

// tenfold offers a key ten times its limit for a second.
func (l *lab) tenfold(s *system, key int64) error {
	const forwards, offered = "murmurate_forward_calls_total", 10 * hotRate
	before, err1 := s.metric(forwards, "")
	got, took, err2 := l.offer(*single, "hot", key, s.http, offered, offered)
	after, err3 := s.metric(forwards, "")
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	l.figures.add(hotOffered, offered/took.Seconds())
	l.figures.add(hotExcess, float64(got.admitted)-hotRate*took.Seconds()-hotBurst)
	l.figures.add(hotNoHop, 100*(1-(after-before)/offered))
	l.figures.add(hotMessages, (after-before)/took.Seconds())
	l.figures.addTally(hotRun, got)
	return nil
}

// moving offers a key 90% of its limit. One node gets eight checks in ten, and every two
// seconds another one does.
func (l *lab) moving(s *system, key int64) error {
	const rate, requests = hotRate * 9 / 10, 2 * hotRate * 9 / 10
	admitted := 0
	for first := range s.http {
		var addrs []string
		for i := range 10 {
			addrs = append(addrs, s.http[(first+max(i-7, 0))%len(s.http)])
		}
		got, _, err := l.offer(*single, "hot", key, addrs, rate, requests)
		if err != nil {
			return err
		}
		admitted += got.admitted
	}
	l.figures.add(hotMoving, 100*float64(admitted)/float64(requests*len(s.http)))
	return nil
}

// hammer sends the other nodes checks of a denied key that the first node owns.
func (l *lab) hammer(s *system) error {
	const checks = hammerRate / 2
	key, err := keyOfFirstNode(s, "once")
	if err != nil {
		return err
	}
	small := *batch
	small.size = hammerBatch
	var took time.Duration
	busy, err := during(s.processes[:1], func() (err error) {
		_, took, err = l.offer(small, "once", key, s.http[1:], hammerRate/hammerBatch, checks/hammerBatch)
		return err
	})
	if err != nil {
		return err
	}
	idle, err := during(s.processes[:1], sleeping(took))
	if err != nil {
		return err
	}
	l.figures.add(hammered, checks/took.Seconds())
	l.figures.add(ownerCPU, busy.cpu.Seconds()/idle.cpu.Seconds())
	return nil
}

func keyOfFirstNode(s *system, policy string) (int64, error) {
	for key := range int64(1000) {
		page, err := s.get(s.http[0], fmt.Sprintf("/v1/cluster?policy=%s&key=%s", policy, appendKey(nil, key)))
		if err != nil {
			return 0, err
		}
		var status struct{ Owner string }
		if err := json.Unmarshal(page, &status); err != nil || status.Owner == "n0" {
			return key, err
		}
	}
	return 0, errors.New("the first node owns no key")
}
