package main

import (
	"bufio"
	"fmt"
)

const quotaConfig = "policies: [{name: default, limits: [{algorithm: quota, rate: 1000/day}]}]\n"

var (
	quotaNode    = &contender{nodes{count: 1, config: quotaConfig, disks: true}.start}
	threeQuotas  = &contender{nodes{count: 3, config: quotaConfig, disks: true}.start}
	syncingRedis = &contender{func(l *lab) (*system, error) {
		return l.redisWith("--appendonly", "yes", "--appendfsync", "always")
	}}

	clusterQuotaRun = run{"Murmurate, three nodes, quotas", threeQuotas, overHTTP(single)}
	quotaVsRedis    = comparison{
		"Quota / Redis `INCR` with `appendfsync always`",
		run{"Murmurate, quotas", quotaNode, overHTTP(single)},
		run{"Redis, INCR with appendfsync always", syncingRedis, overRESP(incr{})},
	}
	ordinaryRun       = run{"Murmurate, three nodes, ordinary limit", threeNodes, overHTTP(single)}
	settledRun        = run{"Murmurate, three nodes, quota checks with their settlements", threeQuotas, overSettlements}
	quotaVsOrdinary   = comparison{"Three nodes, quota / ordinary limit", clusterQuotaRun, ordinaryRun}
	ordinaryVsSettled = comparison{"Three nodes, ordinary check / quota check with its settlement", ordinaryRun, settledRun}
)

func (l *lab) quotas() error {
	for _, c := range []comparison{quotaVsRedis, ordinaryVsSettled, quotaVsOrdinary} {
		l.stopAll()
		if err := comparing(c)(l); err != nil {
			return err
		}
	}
	return nil
}

// incr is the protocol of one INCR command at a time.
type incr struct{}

func (incr) appendRequest(b []byte, next func() int64) []byte {
	b = append(b, "*2\r\n$4\r\nINCR\r\n$11\r\n"...)
	return append(appendKey(b, uniformKeys+next()), "\r\n"...) // always six digits
}

func (incr) readAnswer(in *bufio.Reader) (tally, error) {
	line, err := in.ReadSlice('\n')
	if err == nil && line[0] != ':' {
		err = fmt.Errorf("INCR has answered %.200q", line)
	}
	return tally{admitted: 1}, err
}
