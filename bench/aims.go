package main

import (
	"fmt"
	"slices"
	"strings"
)

const atMost, atLeast = "at most", "at least"

// aim is a bound on a figure.
type aim struct {
	figure string
	side   string
	bound  float64
	// total is set for a figure that is taken once, over a whole run, and has no interval.
	total bool
}

var aims = []aim{
	{figure: smallVsLargeLog.name + perCPU, side: atMost, bound: 1.5},
	{figure: smallVsLargeSlots.name + perCPU, side: atMost, bound: 1.5},
	{figure: smallVsLargeReceipts.name + perCPU, side: atMost, bound: 1.5},
	{figure: smallVsLargeSet.name + perCPU, side: atMost, bound: 1.5},
	{figure: oneVsThreePolicies.name + perCPU, side: atMost, bound: 1.5},
	{figure: roundTrips, side: atMost, bound: 1.1}, // one round trip, and the work for two more policies
	{figure: checkVsLease.name + perCPU, side: atMost, bound: 2.5},
	{figure: batchOneVsThree.name + perCPU, side: atMost, bound: 2.2},
	{figure: clusterBatchVsGuber.name, side: atLeast, bound: 18},
	{figure: embeddedVsRedis.name + perCPU, side: atLeast, bound: 1.5},
	{figure: serviceVsRedis.name + perCPU, side: atLeast, bound: 2},
	{figure: embeddedP99, side: atMost, bound: 1},
	{figure: middlewareRatio, side: atMost, bound: 1.6},
	{figure: limitRatio, side: atMost, bound: 2.5},
	{figure: "Express, 1 at a time, one-line limit / rate-limit-redis" + addedRatio, side: atMost, bound: 0.8},
	{figure: "Express, 32 at a time, one-line limit / rate-limit-redis" + addedRatio, side: atMost, bound: 1},
	{figure: "Express, 1 at a time, policy middleware / rate-limit-redis" + addedRatio, side: atMost, bound: 0.8},
	{figure: "Express, 32 at a time, policy middleware / rate-limit-redis" + addedRatio, side: atMost, bound: 1},
	{figure: "FastAPI, 32 at a time, one-line limit / limits in a dependency" + addedRatio, side: atMost, bound: 1},
	{figure: "FastAPI, 32 at a time, policy middleware / limits in middleware" + addedRatio, side: atMost, bound: 1},
	{figure: "Express, 1 at a time, one-line limit / rate-limit-redis" + totalRatio, side: atMost, bound: 1.2},
	{figure: "Express, 1 at a time, policy middleware / rate-limit-redis" + totalRatio, side: atMost, bound: 1.2},
	{figure: "FastAPI, 1 at a time, one-line limit / limits in a dependency" + totalRatio, side: atMost, bound: 1.1},
	{figure: "FastAPI, 1 at a time, policy middleware / limits in middleware" + totalRatio, side: atMost, bound: 1.1},
	{figure: "Express in a flood, 1 at a time, one-line limit / rate-limit-redis" + totalRatio, side: atMost, bound: 0.2},
	{figure: "Express in a flood, 1 at a time, policy middleware / rate-limit-redis" + totalRatio, side: atMost, bound: 0.2},
	{figure: "FastAPI in a flood, 1 at a time, one-line limit / limits in a dependency" + totalRatio, side: atMost, bound: 0.2},
	{figure: "FastAPI in a flood, 1 at a time, policy middleware / limits in middleware" + totalRatio, side: atMost, bound: 0.2},
	{figure: loneVsRedisRate.name + totalRatio, side: atMost, bound: 1.4},
	{figure: floodVsRedisRate.name + totalRatio, side: atMost, bound: 0.2},
	{figure: gatewayVsEmpty.name, side: atLeast, bound: 1.4},
	{figure: checkVsEmpty.name, side: atLeast, bound: 1.6},
	{figure: increxVsRedis.name, side: atLeast, bound: 0.95},
	{figure: idleNode + wakeUpRate, side: atMost, bound: 180},
	{figure: checkVsGuberHTTP.name, side: atLeast, bound: 10},
	{figure: checkVsRedisRate.name, side: atLeast, bound: 4.5},
	{figure: pipelineVsRedis.name, side: atLeast, bound: 1},
	{figure: expressScriptVsRedis.name, side: atLeast, bound: 0.7},
	{figure: gcraScriptVsRedis.name, side: atLeast, bound: 0.7},
	{figure: envoyVsEmpty.name, side: atLeast, bound: 0.8},
	{figure: clientVsRequests.name, side: atLeast, bound: 5},
	{figure: quotaVsRedis.name, side: atLeast, bound: 0.7},
	{figure: quotaVsRedis.ours.name + written, side: atMost, bound: 1000},
	{figure: quotaVsOrdinary.name, side: atLeast, bound: 0.33},
	{figure: ordinaryVsSettled.name + perCPU, side: atMost, bound: 6},
	{figure: clusterQuotaRun.name + refusals, side: atMost, bound: 0, total: true},
	{figure: everydayVsRedis.name + cpu, side: atMost, bound: 1.2},
	{figure: everydayQuotas.name + written, side: atMost, bound: 16_000},
	{figure: everydayQuotas.name + cpu, side: atMost, bound: 1000},
	{figure: exportTimeRatio, side: atMost, bound: 12, total: true},
	{figure: exportMemoryRatio, side: atMost, bound: 1.5, total: true},
	{figure: "ordinary" + exportP99Ratio, side: atMost, bound: 2, total: true},
	{figure: "durable" + exportP99Ratio, side: atMost, bound: 2, total: true},
	{figure: twelveVsOnePeriod, side: atMost, bound: 2, total: true},
	{figure: twelveVsNoPeriod, side: atMost, bound: 2, total: true},
	{figure: middlewareByHeader + allocations, side: atMost, bound: 8},
	{figure: middlewareByAddress + allocations, side: atMost, bound: 8},
	{figure: waitAtOneNode.name + rateDelivered, side: atLeast, bound: 90},
	{figure: waitAtAClient.name + rateDelivered, side: atLeast, bound: 90},
	{figure: waitAtSlowerRate.name + rateDelivered, side: atLeast, bound: 95},
	{figure: waitAtThreeNodes.name + rateDelivered, side: atLeast, bound: 95},
	{figure: waitAtThreeNodes.name + smallestPart, side: atLeast, bound: 50},
	{figure: largeCostTime, side: atMost, bound: 1.5},
	{figure: largeCostOvertaken, side: atMost, bound: 1},
	{figure: distantRate, side: atLeast, bound: 95},
	{figure: busyWait, side: atLeast, bound: 0.9},
	{figure: takeRatio, side: atMost, bound: 1.1},
	{figure: bytesPerKey, side: atMost, bound: 80},
	{figure: dashboardBytesRatio, side: atMost, bound: 10, total: true},
	{figure: stalledReadersPeak, side: atMost, bound: 128, total: true},
	{figure: refusedReloadPeak, side: atMost, bound: 128, total: true},
	{figure: overloadRatio, side: atLeast, bound: 0.9},
	{figure: overloadGrowth, side: atMost, bound: 1.1, total: true},
	{figure: overloadLost, side: atMost, bound: 0, total: true},
}

// verdict says on which side of the bound the whole confidence interval of s lies.
func (a aim) verdict(s series) string {
	if len(s) == 0 || (len(s) < minStarts && !a.total) {
		return "unknown"
	}
	switch low, high := s.interval(); {
	case a.side == atLeast && low >= a.bound, a.side == atMost && high <= a.bound:
		return "reached"
	case high < a.bound, low > a.bound:
		return "**missed**"
	default:
		return "within the noise"
	}
}

// aimsTable compares the figures with their aims. It is for whoever runs the benchmarks, and is not part of the page.
func (f figures) aimsTable() string {
	var b strings.Builder
	b.WriteString("| Figure | Measured | Aim | Result |\n|---|---|---|---|\n")
	for _, a := range slices.Concat(aims, longListAims()) {
		s := f[a.figure]
		fmt.Fprintf(&b, "| %s | %v | %s %s | %s |\n", a.figure, s, a.side, digits(a.bound), a.verdict(s))
	}
	return b.String()
}
