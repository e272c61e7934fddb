package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
)

// verifyInterval is the pause between two attempts under --wait.
const verifyInterval = time.Second

func newVerify(sh *shell) *cobra.Command {
	var (
		v        = verifier{lookup: net.DefaultResolver.LookupNetIP}
		wait     time.Duration
		certFile string
	)
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that several nodes are ready and form one cluster",
		Long: `Verify asks every node in --server. If a host name has several addresses, it asks
each. So it also finds a node that never joined, which "members" and "doctor"
cannot see. Do not give it the address of a load balancer. One node passes as a
cluster of one, so set --min-nodes to the number that you expect.

The exit code is 0 if every node is ready, lists all the others, and reaches every
owner. Otherwise it is 5, and the message names the first fault.`,
		Example: `  murmurate members verify --server http://10.0.0.1:7380,http://10.0.0.2:7380,http://10.0.0.3:7380
  murmurate members verify --server http://api-peers:7380 --min-nodes 3 --wait 1m`,
		Args: arguments(),
		RunE: action(func(cmd *cobra.Command, _ []string) error {
			if v.minNodes < 1 {
				return usagef("--min-nodes must be at least 1")
			}
			if wait < 0 {
				return usagef("--wait must not be negative")
			}
			err := v.nodes.readToken()
			if err == nil && certFile != "" {
				v.nodes.tls, err = trustOnly(certFile)
			}
			if err != nil {
				return err
			}
			status, err := v.await(cmd.Context(), wait)
			if err != nil {
				return err
			}
			return sh.print(memberList{status})
		}),
	}
	v.nodes.flags(sh, cmd)
	cmd.Flags().IntVar(&v.minNodes, "min-nodes", 1, "fail if --server leads to fewer than `N` nodes")
	cmd.Flags().DurationVar(&wait, "wait", 0, "try again for this length of `TIME` before failing")
	cmd.Flags().StringVar(&certFile, "cert-file", "", "with https, expect the certificate in `FILE`, whatever names it covers")
	return cmd
}

// verifier checks that nodes form one cluster.
type verifier struct {
	nodes    client
	minNodes int
	lookup   func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// await repeats verify until it succeeds, or until wait has passed.
func (v *verifier) await(ctx context.Context, wait time.Duration) (clusterStatus, error) {
	deadline := time.Now().Add(wait)
	for {
		status, err := v.verify(ctx)
		_, mayPass := errors.AsType[*unreachableError](err)
		if !mayPass || !time.Now().Before(deadline) {
			return status, err
		}
		select {
		case <-time.After(verifyInterval):
		case <-ctx.Done():
			return status, err
		}
	}
}

// verify asks every node once, and returns the cluster as the first one sees it.
func (v *verifier) verify(ctx context.Context) (clusterStatus, error) {
	nodes, err := v.resolve(ctx)
	if err != nil {
		return clusterStatus{}, err
	}
	views := make([]clusterStatus, len(nodes))
	errs := make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() { views[i], errs[i] = node.clusterIfReady(ctx) })
	}
	asking.Wait()
	for _, err := range errs {
		if err != nil {
			return clusterStatus{}, err
		}
	}
	if fault := clusterFault(views, v.minNodes); fault != "" {
		return clusterStatus{}, &unreachableError{fault}
	}
	return views[0], nil
}

// resolve returns a client for each address of each URL in --server.
func (v *verifier) resolve(ctx context.Context) ([]*client, error) {
	urls, err := v.nodes.urls()
	if err != nil {
		return nil, err
	}
	var nodes []*client
	for _, u := range urls {
		if v.nodes.tls != nil && u.Scheme != "https" {
			return nil, usagef("--cert-file needs https:// in --server")
		}
		addresses, err := v.lookup(ctx, "ip", u.Hostname())
		if err != nil {
			return nil, &unreachableError{"cannot resolve --server: " + err.Error()}
		}
		for _, address := range addresses {
			node := v.nodes
			if u.Scheme == "https" && node.tls == nil {
				node.tls = &tls.Config{ServerName: u.Hostname()}
			}
			direct := *u
			direct.Host = strings.TrimSuffix(net.JoinHostPort(address.Unmap().String(), u.Port()), ":")
			node.server = direct.String()
			nodes = append(nodes, &node)
		}
	}
	return nodes, nil
}

// clusterIfReady asks how the node sees its cluster, and fails if the node is not ready.
func (c *client) clusterIfReady(ctx context.Context) (clusterStatus, error) {
	_, err := c.get(ctx, "/readyz")
	if refused, ok := errors.AsType[*problem](err); ok {
		return clusterStatus{}, &unreachableError{fmt.Sprintf("%s is not ready: %v", c.server, refused)}
	}
	if err != nil {
		return clusterStatus{}, err
	}
	return c.cluster(ctx, nil)
}

// clusterFault says why the nodes that have these views are not one cluster of at least minNodes.
// It is empty if they are.
func clusterFault(views []clusterStatus, minNodes int) string {
	// Two addresses can lead to the same node.
	var asked []string
	for _, view := range views {
		if !slices.Contains(asked, view.Self) {
			asked = append(asked, view.Self)
		}
	}
	if len(asked) < minNodes {
		return fmt.Sprintf("found only %s, want at least %d: %s", counted(len(asked), "node", "nodes"), minNodes, strings.Join(asked, ", "))
	}
	for _, view := range views {
		for _, id := range asked {
			if !slices.ContainsFunc(view.Members, func(m memberStatus) bool { return m.ID == id }) {
				return fmt.Sprintf("the nodes are not one cluster: %s does not list %s; see docs/troubleshooting.md#nodes-do-not-join", view.Self, id)
			}
		}
		for _, m := range view.Members {
			switch {
			case m.isClient(): // no node stays connected to a client
			case !m.Reachable:
				return fmt.Sprintf("%s cannot reach %s", view.Self, m.ID)
			case m.State != "active":
				return fmt.Sprintf("%s lists %s as %s", view.Self, m.ID, m.State)
			}
		}
		if view.Digest != views[0].Digest {
			return fmt.Sprintf("%s and %s do not agree on the owners of the keys", views[0].Self, view.Self)
		}
	}
	return ""
}

// trustOnly returns TLS settings that trust the first certificate in file, and no authority.
// A certificate seldom covers the addresses of single nodes, so they ask for a name that it does cover.
func trustOnly(file string) (*tls.Config, error) {
	text, err := os.ReadFile(file) //nolint:gosec // the operator names the file
	if err != nil {
		return nil, fmt.Errorf("--cert-file: %w", err)
	}
	block, _ := pem.Decode(text)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, fmt.Errorf("--cert-file: %s must begin with a certificate in PEM format", file)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("--cert-file: %s: %w", file, err)
	}

	settings := &tls.Config{RootCAs: x509.NewCertPool()}
	settings.RootCAs.AddCert(cert)
	switch {
	case len(cert.DNSNames) > 0:
		settings.ServerName = strings.Replace(cert.DNSNames[0], "*", "any", 1)
	case len(cert.IPAddresses) > 0:
		settings.ServerName = cert.IPAddresses[0].String()
	default:
		return nil, fmt.Errorf("--cert-file: the certificate in %s covers no name; add a subject alternative name", file)
	}
	return settings, nil
}
