package server

import (
	"context"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/observe/dashboard"
)

// startNode starts the node together with its metrics.
func (s *Server) startNode(ctx context.Context, o murmurate.Options) (err error) {
	// The functions run on scrapes, which are served only after the start.
	s.metrics = observe.New(observe.Options{
		Version:          murmurate.Version(),
		Policies:         o.Policies.Names(),
		Forwards:         forwards(),
		Members:          func() map[string]int { return byState(s.node.Members()) },
		Keys:             func() int { return s.node.Keys() },
		Overrides:        func() int { return (*node.Node)(s.node).OverrideCount() },
		Reload:           s.reloads.metric,
		WithoutAddress:   s.client.Unknown,
		Unheeded:         s.client.Unheeded,
		Status:           s.nodeStatus,
		Forgotten:        func() map[string]uint64 { return s.node.Forgotten() },
		InlineDecisions:  func() map[string]map[string]uint64 { return s.node.InlineDecisions() },
		PolicyKeys:       func() int { return (*node.Node)(s.node).PolicyKeys() },
		HTTPCertificates: s.certificates.expiry,
		GRPCClientCA:     s.certificates.grpcClientCAExpiry,
		JWKS:             s.jwt.JWKSStatus,
		JWTRejections:    s.jwt.Rejections,
	})
	tap := s.metrics.NewTap()
	o.Observer = &observer{Metrics: s.metrics, Tap: tap, Recorder: s.top, Webhooks: s.webhook}
	o.Alone = s.options.Alone
	o.OnThreshold = s.options.OnThreshold
	o.ThresholdKeys = s.options.ThresholdKeys
	if s.needsSeal(&s.cfg.HTTP) {
		ctx = node.WithSeal(ctx)
		s.logSealed()
	}
	s.node, err = murmurate.Start(node.WithSettings(ctx, *s.settings.Load()), o)
	if err != nil {
		return err
	}
	s.activity = dashboard.Start(dashboard.Options{
		Node: s.node, Zone: o.Zone, Tap: tap, Reloads: s.reloads.activity, Listeners: s.serviceNames(),
	})
	return nil
}

// nodeStatus is the node's status, and agrees with /readyz during http.shutdown_delay.
func (s *Server) nodeStatus() murmurate.Status {
	status := s.node.Status()
	status.Ready = status.Ready && !s.draining.Load()
	return status
}

// byState counts members by their state; every state is there.
func byState(members []cluster.MemberStatus) map[string]int {
	counts := make(map[string]int)
	for _, s := range cluster.States() {
		counts[s.String()] = 0
	}
	for _, m := range members {
		counts[m.State.String()]++
	}
	return counts
}

// forwards names what can become of a forwarded check.
func forwards() []string {
	var names []string
	for _, f := range cluster.Forwards() {
		names = append(names, string(f))
	}
	return names
}
