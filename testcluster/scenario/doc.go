// Package scenario plays text files against a cluster on virtual time, and
// searches at random for a run that breaks what must always hold. It is the
// project's own: its language may change with the product.
//
// A file is a sequence of commands, one a line, with what is expected after
// an arrow:
//
//	# scenario 24: a decision says where it came from
//	policy api token_bucket 90/1h
//	nodes 3
//	key k owner=3                # k stands for a key that n3 owns
//	take k via=1                 -> allowed remaining=89 source=owner
//	kill 3
//	advance 1s
//	take k via=1                 -> allowed source=share error=unreachable
//
// # Commands
//
// First come policies, and what else sets up the cluster. A policy that is
// declared several times has several limits. A durable limit gives all nodes disks.
//
//	policy NAME ALGORITHM RATE [burst=N] [align=epoch|calendar|first] [name=LIMIT] [cooldown=DURATION] [on_unreachable=local|share|allow|deny] [on_cut=available|conserve] [durable]
//	deadline 50ms                of a check; if it is not said, checks wait up to 800ms
//	seed 1                       of the members' IDs and the network's random choices
//
// Then nodes: n1, n2, ... of which 1, 2, ... are short, and clients c1, c2, ...
//
//	nodes 3 [clients=20] [label=NAME]   start, and wait until all is well
//	start NODE [role=client] [label=NAME] [join=NODE,NODE]
//	stop NODE [grace=20ms]       it leaves, like a server that gets SIGTERM; and is
//	                             killed if it has not left by then
//	kill NODE, restart NODE [moved]
//	                             like kill -9, without its memory; at its old
//	                             address, or another
//	kill NODE silent             its machine is lost: connections to it time out
//	pause NODE, resume NODE      all that it sends and is sent is held up
//	stall NODE 500ms             like SIGSTOP and SIGCONT, for its network input
//	                             and output; the time passes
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
// Checks, by the first policy or the one named, through the first node that
// runs or, in turn, those named by via=1,3 or via=all:
//
//	take KEY [policy=NAME] [cost=N] [via=NODES]
//	take KEY times=500 [parallel]     one after the other, or all at once
//	peek KEY, reset KEY
//	same KEY                     a peek through every node at one instant: the
//	                             one answer, or "different" and each
//	batch KEY keys=N [bytes=N]   N keys in one CheckAll, filled up to N bytes
//	load KEY rate=100/s for=5s [keys=N]
//	                             beside the commands that follow; over the keys
//	                             KEY0 to KEYN-1 if keys is said; with policy=A,B
//	                             by several policies at once, on keys of its own
//	await load                   until every load has ended; what they came to
//	await load of=KEY            the same for the last one of that key
//
// Time and looks:
//
//	advance 5s
//	await agree [within=10s]     all agree on the owners, and all that run are
//	                             ready and reach each other
//	await health                 and all is well again, so that I1 holds
//	await balance                until no usage is pending; then compares charged
//	                             with admitted, and says for how many counters
//	await owner KEY NODE [via=NODE] [within=10s]
//	key NAME owner=NODE          NAME stands for the first of NAME0, NAME1, ...
//	                             that NODE owns
//	owner KEY [via=NODE]
//	members [via=NODE], readiness [via=NODE]
//	digest                       equal or different over all nodes
//	forwards [via=NODES]         what became of calls sent to other nodes,
//	                             since the last such look
//
// # Expectations
//
// An answer is a list of words and NAME=VALUE. An expectation need not name
// all of them, and may bound a number or a duration: slowest<=50ms,
// redirected>=1, source!=owner. Of many checks, exact is those that owners
// decided, at once, by a lease or by a denial that was remembered. Run the test with -update to have what was
// said written into the files in place of what was expected; an arrow with
// nothing behind it is filled in. Bounds are never rewritten.
//
// # What holds in every run
//
// After every command, every 100 ms while time passes, and with every
// decision, the run is held against these; the first breach ends it.
//
//   - I1 While all is well, nodes that join and leave included, owners decide
//     every check, and in every interval they admit no more than the limit
//     (invariant_exact.go).
//   - I3 No two nodes decide for a key by its whole limit (invariant_authority.go),
//     and with on_cut=conserve all together keep to it (invariant_share.go).
//   - I8 All of these hold whatever the wall clocks do.
//   - I4 The members agree on one owner of each key; a check is charged at
//     most once, sent on at most once, and not charged if it is denied
//     (invariant_owner.go, invariant_charge.go).
//   - I4 At "await balance", a limit of a day with align=first is charged exactly what
//     was admitted, if throttling was the only fault since the key's first call
//     (invariant_balance.go).
//   - I10 Every check returns within the deadline with a decision that says
//     what it is worth (invariant_answer.go).
//   - I13 All members agree within 10 s of any change that is over
//     (health.go).
//   - The owner of a key, the shares of the others and the parts of those who act
//     for a side admit at most three times the limit together, however often the
//     network is cut, plus one first call per node and period (invariant_share.go).
//
// Which of them apply when is a matter of eras, stretches and spells of health, see
// moment in health.go.
//
// # Random runs and mutations
//
// [Random] writes a scenario of one minute from a seed: faults upon faults, which
// the invariants judge, and between them drills, of which the outcome is known. A run that breaks an
// invariant is printed, and left in a file that -file plays:
//
//	go test ./testcluster/scenario -run TestRandom -seeds=200 -seed=1
//	go test ./testcluster/scenario -run TestFiles -file=/tmp/random-7.txt
//
// [RandomThrottled] writes scenarios in which nodes are only throttled, with and
// without a deadline. The first command plays those too.
//
// A seed fixes the scenario, the members' IDs and the network's choices. The order of
// goroutines and the timing of gossip still vary, so replay a failure with -count.
//
// Each file of testdata/mutations takes one rule of the product away, and
// names a test that must then fail:
//
//	go test ./testcluster/scenario -run TestMutations -mutations
//
// With -searched instead the random search must find each.
package scenario
