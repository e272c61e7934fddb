package scenario

// invariant is a property that must hold in every run. Its methods are called with run.mu held,
// and return an error for a violation.
type invariant interface {
	// beforeCall records a call that is about to be made.
	beforeCall(*call)
	// afterCall checks a call that has ended.
	afterCall(*call) error
	// checkCluster checks the cluster's state. It is called after every step and every
	// checkInterval.
	checkCluster() error
}

// newInvariants returns all invariants except I13, which health checks.
func (r *run) newInvariants() []invariant {
	return []invariant{
		&validAnswers{run: r},
		newExactLimits(r),
		newBoundedExcess(r),
		&chargedOnce{run: r},
		&r.balance,
		&oneOwner{run: r},
		&oneAuthority{run: r},
		&forwardedOnce{run: r},
	}
}

// invariantsOf returns the invariants that track c. Most support only calls with a single
// policy.
func (r *run) invariantsOf(c *call) []invariant {
	if c.joint != nil {
		return []invariant{&validAnswers{run: r}, &r.balance}
	}
	return r.invariants
}

// noChecks implements invariant with methods that do nothing. Invariants embed it.
type noChecks struct{}

func (noChecks) beforeCall(*call)      {}
func (noChecks) afterCall(*call) error { return nil }
func (noChecks) checkCluster() error   { return nil }
