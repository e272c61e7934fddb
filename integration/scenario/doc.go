// Package scenario runs text files against a cluster on virtual time, and generates
// random scenarios in search of one that violates an invariant. It exists for this
// project's tests, and its language may change with the product.
//
// A file is a sequence of commands, one per line. The expected output follows
// an arrow:
//
//	# A decision says where it came from
//	policy api token_bucket 90/1h
//	nodes 3
//	key k owner=3                # k stands for a key that n3 owns
//	take k via=1                 -> allowed remaining=89 source=owner
//	kill 3
//	advance 1s
//	take k via=1                 -> allowed source=owner
//
// # Commands
//
// Policies and other settings come first. A policy that is
// declared several times has several limits. A durable limit gives all nodes disks.
//
//	policy NAME ALGORITHM RATE [burst=N] [align=epoch|calendar|first] [name=LIMIT] [cooldown=DURATION] [on_unreachable=local|share|allow|deny] [on_cut=available|conserve] [durable]
//	deadline 50ms                of a check; by default, checks wait up to 800ms
//	disks                        every node has a data directory
//	seed 1                       of the members' IDs, their jitter and the network's random choices
//
// Nodes follow. Owners are named n1, n2, ..., or 1, 2, ... for short, and clients c1, c2, ...
//
//	nodes 3 [clients=20] [label=NAME]   start, and wait until the cluster is healthy
//	start NODE [role=client] [label=NAME] [join=NODE,NODE]
//	stop NODE [grace=20ms]       it leaves, like a server that gets SIGTERM, and is
//	                             killed if it has not left after grace
//	kill NODE, restart NODE [moved]
//	                             like kill -9; it restarts at its old address,
//	                             or at a new one if moved. Without a disk it has
//	                             exited, and the others drop it; with one it is down
//	kill NODE silent             its machine is lost: connections time out, and it is down
//	pause NODE, resume NODE      its traffic is held back in both directions
//	stall NODE 500ms             like SIGSTOP and SIGCONT, for its network input
//	                             and output; the scenario waits that long
//	throttle NODE 80ms every=100ms
//	                             it stalls in every period; 0s ends that
//	clock NODE 1h [back]         its wall clock steps
//
// The network:
//
//	cut 1|2,3                    between 1 and the others, both ways
//	cut 1>2                      only what 1 sends to 2
//	cut 1|2,3 reject             by a firewall that resets and refuses connections
//	heal                         every cut
//	delay 5ms [jitter=2ms]       each way between all nodes
//	loss 10%, duplicate 5%       of the packets; streams deliver late
//	slow NODE 200ms              what one node sends and receives
//
// Checks use the first policy, unless one is named. They go through the first running
// node, or in turn through the nodes selected by via=1,3 or via=all:
//
//	take KEY [policy=NAME] [cost=N] [via=NODES]
//	take KEY times=500 [parallel]     one after the other, or all at once
//	peek KEY, reset KEY
//	same KEY                     a peek through every node at once; prints the
//	                             common answer, or "different" and each node's
//	batch KEY keys=N [bytes=N]   N keys in one CheckAll, padded to N bytes
//	load KEY rate=100/s for=5s [keys=N]
//	                             runs in the background; with keys=N, on KEY0 to
//	                             KEYN-1; with policy=A,B, by several policies at
//	                             once, on keys that nothing else may use
//	await load                   until every load has ended; prints their totals
//	await load of=KEY            the same for the last load of that key
//
// Waiting and inspecting:
//
//	advance 5s
//	await agree [within=10s]     until all nodes agree on the owners, and all
//	                             running nodes are ready and connected
//	await health                 until the cluster is healthy, so that I1 holds
//	await rested                 until owners that were slow have their keys back,
//	                             and the ownership lease is short again
//	await balance                until no usage is pending; then compares charged
//	                             with admitted, and prints the number of counters
//	await owner KEY NODE [via=NODE] [within=10s]
//	key NAME owner=NODE          NAME stands for the first of NAME0, NAME1, ...
//	                             that NODE owns
//	owner KEY [via=NODE]
//	members [via=NODE], readiness [via=NODE]
//	digest                       equal or different over all nodes
//	forwards [via=NODES]         the outcomes of forwarded calls since the last
//	                             forwards command
//
// # Expectations
//
// An answer is a list of words and NAME=VALUE. An expectation need not name
// all of them, and may bound a number or a duration: slowest<=50ms,
// redirected>=1, source!=owner. In the totals of many checks, exact counts those
// that an owner decided: directly, by a token loan or by a cached denial. Run the
// test with -update to replace the expectations in the files with the actual
// answers, and to fill in empty ones. Bounds are never rewritten.
//
// # Invariants
//
// These are checked after every command, after every decision, and every 100 ms.
// The first violation ends the run. The numbers are those of design/cluster-runtime.md.
//
//   - I1 In a healthy cluster, even while nodes join and leave, owners decide
//     every check, and in every interval they admit no more than the limit
//     (invariant_exact.go).
//   - I3 No two nodes decide for a key by its whole limit (invariant_authority.go),
//     and with on_cut=conserve all nodes together stay within it (invariant_share.go).
//   - I8 All of these hold whatever the wall clocks do.
//   - I4 The members agree on one owner of each key; a check is charged at
//     most once, forwarded at most once, and not charged if it is denied
//     (invariant_owner.go, invariant_charge.go).
//   - I4 At "await balance", a limit of a day with align=first is charged exactly what
//     was admitted, if throttling was the only fault since the key's first call
//     (invariant_balance.go).
//   - I10 Every check returns within the deadline with a decision that names
//     its source (invariant_answer.go).
//   - I13 All members agree within 10 s after a fault or change has ended
//     (health.go). They drop an owner that has exited from a healthy cluster (exit.go).
//   - A key's owner, the other nodes' shares and the owners that lack its
//     count admit at most three times the limit together, however often the
//     network is cut, plus one first call per node and period. A share does not divide
//     a limit of 10 or less (invariant_share.go).
//
// Most invariants apply only in certain periods; see type periods in health.go.
//
// After the last command, the runner ends all faults and restarts the nodes that are down.
// Every node must then get answers from the owners again.
//
// # Random runs and mutations
//
// [Random] generates a one-minute scenario from a seed. It alternates overlapping faults,
// which only the invariants check, with drills: single faults whose outcome is known.
// A failing scenario is printed, and saved in a file that -file replays:
//
//	go test ./integration/scenario -run TestRandom -seeds=200 -seed=1
//	go test ./integration/scenario -run TestFiles -file=/tmp/random-7.txt
//
// [RandomThrottled] generates scenarios in which nodes are only throttled, with and
// without a deadline. The first command runs those too.
//
// A seed fixes the scenario, the members' IDs, their jitter and the network's choices. The order of
// goroutines and memberlist's own choices still vary, so replay a failure with -count. A failure
// also prints its history: every command and answer, the nodes' latest log lines, the totals of
// each node's calls for every 250 ms, and the latest calls of the key that violated an invariant.
//
// Each file in testdata/mutations removes one rule from the product, and
// names a test that must then fail:
//
//	go test ./integration/scenario -run TestMutations -mutations
//
// With -searched in place of -mutations, a random scenario must catch each mutation.
package scenario
