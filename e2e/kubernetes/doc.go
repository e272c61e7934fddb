// Package kubernetes runs the Helm chart and the guides' procedures on a whole Kubernetes, and
// judges them by what their callers saw. The command "e2e/long/run kubernetes" runs it.
//
// The scripts in the folder machine start that Kubernetes on one machine, inside namespaces and
// cgroups of its own. Each row of the test then works in its own Kubernetes namespace. It takes its
// commands, values and manifests from the guides, so a change to a guide changes the test.
//
// The cluster has one node, and its volumes are folders. Nothing enforces network policies.
package kubernetes
