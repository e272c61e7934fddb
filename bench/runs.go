package main

import "slices"

const (
	connections = 32
	uniformKeys = 100_000
	batchSize   = 100
)

// The contenders. Runs that name the same one share its processes.
var (
	emptyServer  = &contender{(*lab).trivial}
	redisRate    = &contender{(*lab).redisRate}
	redisServer  = &contender{(*lab).redisServer}
	emptyService = &contender{(*lab).emptyService}
	oneGuber     = &contender{func(l *lab) (*system, error) { return l.gubernator(1) }}
	threeGubers  = &contender{func(l *lab) (*system, error) { return l.gubernator(3) }}

	oneNode     = &contender{nodes{count: 1, config: checkConfig}.start}
	threeNodes  = &contender{nodes{count: 3, config: checkConfig}.start}
	threeTLS    = &contender{nodes{count: 3, config: checkConfig, tls: true}.start}
	gatewayNode = &contender{nodes{count: 1, config: gatewayConfig}.start}
	redisNode   = &contender{nodes{count: 1, listener: "--redis"}.start}
	envoyNode   = &contender{(*lab).envoyNode}
)

// The runs that appear more than once.
var (
	emptyRun   = run{"Empty net/http handler", emptyServer, overHTTP(single)}
	checkRun   = run{"Murmurate, /v1/check", oneNode, overHTTP(single)}
	clusterRun = run{"Murmurate, three nodes", threeNodes, overHTTP(single)}
	tlsRun     = run{"Murmurate, three nodes, TLS", threeTLS, overHTTP(single)}
)

var (
	checkVsEmpty   = comparison{"`/v1/check` / empty net/http handler", checkRun, emptyRun}
	gatewayVsEmpty = comparison{
		"`/gateway` / empty net/http handler",
		run{"Murmurate, /gateway", gatewayNode, overHTTP(gateway{})},
		run{"Empty net/http handler, no body", emptyServer, overHTTP(gateway{})},
	}
	checkVsRedisRate = comparison{"`/v1/check` / redis_rate behind net/http", checkRun, run{"redis_rate", redisRate, overHTTP(single)}}
	checkVsGuberHTTP = comparison{"`/v1/check` / gubernator over HTTP", checkRun, run{"gubernator, HTTP", oneGuber, overHTTP(guberJSON)}}
	checkVsGuberGRPC = comparison{"`/v1/check` / gubernator over gRPC", checkRun, run{"gubernator, gRPC", oneGuber, guberGRPC(1)}}
	batchVsGuber     = comparison{
		"One node, batches / gubernator",
		run{"Murmurate, batches", oneNode, overHTTP(batch)},
		run{"gubernator, batches", oneGuber, guberGRPC(batchSize)},
	}
	clusterBatchVsGuber = comparison{
		"Three nodes, batches / gubernator",
		run{"Murmurate, three nodes, batches", threeNodes, overHTTP(batch)},
		run{"gubernator, three nodes, batches", threeGubers, guberGRPC(batchSize)},
	}
	// Per CPU time, these two are the cost of a check on three nodes as a multiple of that on one.
	oneVsThree = comparison{
		"One node / three nodes",
		run{"Murmurate, cluster of one", oneNode, overHTTP(single)},
		run{"Murmurate, cluster of three", threeNodes, overHTTP(single)},
	}
	batchOneVsThree = comparison{
		"One node / three nodes, batches",
		run{"Murmurate, cluster of one, batches", oneNode, overHTTP(batch)},
		run{"Murmurate, cluster of three, batches", threeNodes, overHTTP(batch)},
	}
	tlsVsPlain       = comparison{"Three nodes, TLS / plain text", tlsRun, clusterRun}
	clientVsRequests = comparison{
		"Go client with 256 callers / one request per check",
		run{"Murmurate, Go client", oneNode, goClient},
		run{"Murmurate, net/http client", oneNode, httpClient},
	}
	increxVsRedis = comparison{
		"`INCREX` / Redis",
		run{"Murmurate, INCREX", redisNode, overRESP(increx{1})},
		run{"Redis, INCREX", redisServer, overRESP(increx{1})},
	}
	pipelineVsRedis = comparison{
		"`INCREX` in pipelines of 32 / Redis",
		run{"Murmurate, INCREX pipelines", redisNode, overRESP(increx{32})},
		run{"Redis, INCREX pipelines", redisServer, overRESP(increx{32})},
	}
	envoyVsEmpty = comparison{
		"`ShouldRateLimit` / empty gRPC handler",
		run{"Murmurate, ShouldRateLimit", envoyNode, envoyCalls},
		run{"Empty gRPC handler", emptyService, envoyCalls},
	}
)

// comparisons has the runs that -against repeats with an earlier commit.
var comparisons = []comparison{
	serviceVsRedis, embeddedVsRedis, limitVsHTTPRate, oneVsThree, batchOneVsThree, oneVsThreePolicies, checkVsLease,
	smallVsLargeLog, smallVsLargeSlots, smallVsLargeReceipts, smallVsLargeSet,
	checkVsEmpty, gatewayVsEmpty, checkVsRedisRate, checkVsGuberHTTP, checkVsGuberGRPC, tlsVsPlain,
	batchVsGuber, clusterBatchVsGuber, clientVsRequests, increxVsRedis, pipelineVsRedis,
	expressScriptVsRedis, gcraScriptVsRedis, envoyVsEmpty, quotaVsRedis, quotaVsOrdinary, ordinaryVsSettled,
}

// comparedRuns returns each run of the comparisons once.
func comparedRuns() (runs []run) {
	for _, c := range comparisons {
		for _, r := range []run{c.ours, c.baseline} {
			if !slices.ContainsFunc(runs, func(listed run) bool { return listed.name == r.name }) {
				runs = append(runs, r)
			}
		}
	}
	return runs
}
