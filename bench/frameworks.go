package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// The suffixes of the figures of an application in Node.js or Python.
const (
	appCPU     = ": application's CPU µs per request"
	addedCPU   = ": CPU µs added to the application"
	storeCPU   = ": store's CPU µs per request"
	addedRatio = ": CPU added to the application"
	storeRatio = ": store's CPU"
	totalRatio = ": CPU added, with the store"
)

// framework is a web framework that has an application in ./frameworks.
type framework struct {
	name string
	// command returns the command line of the application.
	command func(l *lab, port string) ([]string, error)
	// warmUp is the number of requests after which their cost no longer falls.
	warmUp int
	// turn is how long one application is loaded before the next. The figures are small differences
	// between applications, so a change in the machine's speed must reach all of them alike.
	turn time.Duration
	// runsPerRound is the time for which a round loads each application, as a multiple of -length.
	runsPerRound int
	matchups     []matchup
	traffic      appTraffic
}

// appTraffic is what the callers of an application do.
type appTraffic struct {
	// loads are numbers of connections.
	loads []int
	// count is the limit of a key, and keys the number of keys in use.
	count, keys int
	// baseline gives the same status without counting. What a limiter adds is measured against it.
	baseline appLimiter
}

var (
	// usualTraffic is all admitted. With one connection, no requests can share a call to the store. That load goes
	// first, because it finishes the warm-up of the code that runs once for a call. There are so few keys that
	// most requests to a slow application find an existing counter.
	usualTraffic = appTraffic{loads: []int{1, connections}, count: limitCount, keys: 1000, baseline: noLimiter}
	// floodTraffic is denied, except for its first request.
	floodTraffic = appTraffic{loads: []int{1}, count: 1, keys: 1, baseline: bareRefusal}
)

// matchup is a form of Murmurate's limiter, and the competitor in the same place of the application.
type matchup struct{ ours, theirs appLimiter }

// appLimiter is one way to limit an application.
type appLimiter struct {
	name    string // the application's BENCH_LIMITER
	store   *store // nil: nothing is counted
	headers bool   // its responses say how many requests remain
}

var (
	noLimiter        = appLimiter{name: "no limiter"}
	bareRefusal      = appLimiter{name: "bare refusal"}
	policyMiddleware = appLimiter{name: "policy middleware", store: nodeStore, headers: true}
	oneLineLimit     = appLimiter{name: "one-line limit", store: nodeStore, headers: true}
	rateLimitRedis   = appLimiter{name: "rate-limit-redis", store: redisStore, headers: true}
	limitsMiddleware = appLimiter{name: "limits in middleware", store: redisStore}
	limitsDependency = appLimiter{name: "limits in a dependency", store: redisStore}
)

var frameworks = []framework{
	{
		name:         "Express",
		command:      (*lab).expressCommand,
		warmUp:       15_000, // V8 is late to optimize the code that runs once for a batch
		turn:         25 * time.Millisecond,
		runsPerRound: 5, // one major garbage collection more or less must not move the figures
		matchups:     []matchup{{policyMiddleware, rateLimitRedis}, {oneLineLimit, rateLimitRedis}},
	},
	{
		name:         "FastAPI",
		command:      (*lab).fastAPICommand,
		warmUp:       300,
		turn:         75 * time.Millisecond,
		runsPerRound: 1,
		matchups:     []matchup{{policyMiddleware, limitsMiddleware}, {oneLineLimit, limitsDependency}},
	},
}

func (f framework) runName(conns int, limiter appLimiter) string {
	return fmt.Sprintf("%s, %d at a time, %s", f.name, conns, limiter.name)
}

func (f framework) ratioName(conns int, m matchup) string {
	return f.runName(conns, m.ours) + " / " + m.theirs.name
}

// limiters returns the baseline, and each limiter of the matchups once.
func (f framework) limiters() []appLimiter {
	all := []appLimiter{f.traffic.baseline}
	for _, m := range f.matchups {
		if !slices.Contains(all, m.theirs) {
			all = append(all, m.theirs)
		}
		all = append(all, m.ours)
	}
	return all
}

// frameworks measures the CPU time that limiters add to a request in Node.js and Python.
func (l *lab) frameworks() error { return l.frameworksWith(usualTraffic, "") }

// floods measures that for the requests of a key that is far over its limit.
func (l *lab) floods() error { return l.frameworksWith(floodTraffic, " in a flood") }

func (l *lab) frameworksWith(traffic appTraffic, nameSuffix string) error {
	for _, f := range frameworks {
		f.traffic = traffic
		f.name += nameSuffix
		f.matchups = slices.DeleteFunc(slices.Clone(f.matchups), func(m matchup) bool {
			return !slices.ContainsFunc(f.traffic.loads, func(conns int) bool { return l.only.MatchString(f.ratioName(conns, m)) })
		})
		if len(f.matchups) == 0 {
			continue
		}
		if err := l.framework(f); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		l.stopAll()
	}
	return nil
}

func (l *lab) framework(f framework) error {
	var apps []*webApp
	for _, limiter := range f.limiters() {
		app, err := l.startWebApp(f, limiter)
		if err != nil {
			return fmt.Errorf("%s: %w", limiter.name, err)
		}
		apps = append(apps, app)
	}
	if err := l.warmUpInTurns(apps, f.warmUp); err != nil {
		return err
	}
	for _, conns := range f.traffic.loads {
		costs, err := l.measureInTurns(f, apps, conns)
		if err != nil {
			return err
		}
		l.figures.addAppCosts(f, conns, costs)
	}
	return l.audit()
}

// warmUpInTurns sends each application that many requests. They take turns, because a Node.js process
// that has been idle for many seconds needs about twice the CPU time for its next requests.
func (l *lab) warmUpInTurns(apps []*webApp, requests int) error {
	const turns = 10
	loads, err := l.connectAll(apps, connections)
	if err != nil {
		return err
	}
	for range turns {
		for _, app := range apps {
			if _, _, err := app.serve(loads[app], schedule{length: time.Minute, requests: requests / turns}); err != nil {
				return fmt.Errorf("%s: %w", app.limiter.name, err)
			}
		}
	}
	return nil
}

func (l *lab) connectAll(apps []*webApp, conns int) (map[*webApp]*generator, error) {
	loads := make(map[*webApp]*generator)
	for _, app := range apps {
		g, err := app.connect(l, conns)
		if err != nil {
			return nil, err
		}
		loads[app] = g
	}
	return loads, nil
}

// appCost is the CPU time that some requests took.
type appCost struct {
	requests   int
	app, store time.Duration
}

func (c appCost) appMicros() float64 { return c.app.Seconds() * 1e6 / float64(c.requests) }

func (c appCost) storeMicros() float64 { return c.store.Seconds() * 1e6 / float64(c.requests) }

// measureInTurns returns the cost of each application over all rounds. It is a sum, because
// a median of turns would leave out the major garbage collections.
func (l *lab) measureInTurns(f framework, apps []*webApp, conns int) (map[appLimiter]appCost, error) {
	loads, err := l.connectAll(apps, conns)
	if err != nil {
		return nil, err
	}
	turnsPerRound := max(1, f.runsPerRound*int(l.length)/int(f.turn))

	// The first round is not measured, because new connections and another load make V8 compile again.
	if _, err := takeTurns(loads, turnsPerRound, f.turn); err != nil {
		return nil, err
	}
	return takeTurns(loads, l.rounds*turnsPerRound, f.turn)
}

// takeTurns gives each application that many turns, and returns what they cost.
func takeTurns(loads map[*webApp]*generator, turns int, length time.Duration) (map[appLimiter]appCost, error) {
	apps := slices.Collect(maps.Keys(loads))
	before, err := cpuOfApps(apps)
	if err != nil {
		return nil, err
	}

	costs := make(map[appLimiter]appCost)
	for range turns {
		// In a fixed order, each application would always find the caches as the same other one has left them.
		rand.Shuffle(len(apps), func(i, j int) { apps[i], apps[j] = apps[j], apps[i] })
		for _, app := range apps {
			requests, inStore, err := app.serve(loads[app], schedule{length: length})
			if err != nil {
				return nil, fmt.Errorf("%s: %w", app.limiter.name, err)
			}
			cost := costs[app.limiter]
			cost.requests += requests
			cost.store += inStore
			costs[app.limiter] = cost
		}
	}

	// The time between an application's turns counts too, because V8's threads go on collecting its garbage then.
	after, err := cpuOfApps(apps)
	for _, app := range apps {
		cost := costs[app.limiter]
		cost.app = after[app] - before[app]
		costs[app.limiter] = cost
	}
	return costs, err
}

// cpuOfApps returns the CPU time that each application has taken since it started.
func cpuOfApps(apps []*webApp) (map[*webApp]time.Duration, error) {
	times := make(map[*webApp]time.Duration)
	for _, app := range apps {
		used, err := usageOf(app.process)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", app.limiter.name, err)
		}
		times[app] = used.cpu
	}
	return times, nil
}

func (f figures) addAppCosts(fw framework, conns int, costs map[appLimiter]appCost) {
	baseline := fw.traffic.baseline
	added := func(limiter appLimiter) float64 { return costs[limiter].appMicros() - costs[baseline].appMicros() }
	total := func(limiter appLimiter) float64 { return added(limiter) + costs[limiter].storeMicros() }
	for limiter, cost := range costs {
		name := fw.runName(conns, limiter)
		if limiter == baseline {
			f.add(name+appCPU, cost.appMicros())
			continue
		}
		f.add(name+addedCPU, added(limiter))
		f.add(name+storeCPU, cost.storeMicros())
	}
	for _, m := range fw.matchups {
		name := fw.ratioName(conns, m)
		f.add(name+addedRatio, added(m.ours)/added(m.theirs))
		f.add(name+storeRatio, costs[m.ours].storeMicros()/costs[m.theirs].storeMicros())
		f.add(name+totalRatio, total(m.ours)/total(m.theirs))
	}
}
