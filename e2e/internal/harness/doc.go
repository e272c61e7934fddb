// Package harness starts the real program for the end-to-end tests, and calls it.
//
// A test starts one process with [Start], or several that join each other with [StartCluster].
// It sends calls with a [Load], and judges the answers that its callers got:
//
//	c := harness.StartCluster(t, harness.ClusterOptions{Size: 3})
//	first := c.Node("n1")
//	load := harness.Load{Interval: harness.PerSecond(100)}.Start(t, harness.MustSucceed(t, func(int) error {
//		_, err := harness.Check(first.HTTP, `{"policy":"default","key":"alice"}`)
//		return err
//	}))
//	c.Stop(c.Node("n3"))
//	load.Stop()
//
// [Traffic] is a ready-made load that sends checks to the ready nodes, and counts the answers for each
// key. On Linux, a Bridge puts nodes into network namespaces, so that a test can split the network,
// and Clocks gives each node a wall clock and a monotonic clock that the test controls.
// Everything that a test has started ends with the test.
//
// The package of the test must be a folder directly below e2e, and its TestMain must call [Main].
package harness
