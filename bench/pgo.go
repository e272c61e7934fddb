package main

import (
	"bytes"
	"fmt"
	"os"

	"github.com/google/pprof/profile"
)

// releaseProfile is not cmd/murmurate/default.pgo, with which every go build and go run
// would compile all packages a second time.
const releaseProfile = "../deploy/release.pgo"

// releaseRuns are the loads for which releases are optimized.
var releaseRuns = []run{
	clusterRun, tlsRun, clusterBatchVsGuber.ours, gatewayVsEmpty.ours,
	increxVsRedis.ours, gcraScriptVsRedis.ours, envoyVsEmpty.ours,
}

// writeReleaseProfile profiles the nodes under each of releaseRuns.
func (l *lab) writeReleaseProfile() error {
	seconds := max(1, int(40*l.length.Seconds()))
	var all [][]byte
	for _, r := range releaseRuns {
		s, err := l.prepare(r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		byNode, err := l.takeProfiles(s, seconds)
		if err != nil {
			return err
		}
		all = append(all, byNode...)
		l.stopAll()
	}
	merged, err := mergeForCompiler(all)
	if err != nil {
		return err
	}
	return os.WriteFile(releaseProfile, merged, 0o600)
}

// mergeForCompiler merges CPU profiles, and keeps only what the compiler reads: the functions
// and lines of each sample's two innermost frames.
func mergeForCompiler(encoded [][]byte) ([]byte, error) {
	var all []*profile.Profile
	for _, data := range encoded {
		p, err := profile.ParseData(data)
		if err != nil {
			return nil, err
		}
		p.Mapping = nil
		p.TimeNanos = 0
		for _, s := range p.Sample {
			*s = profile.Sample{Location: s.Location[:min(2, len(s.Location))], Value: s.Value}
		}
		for _, location := range p.Location {
			location.Mapping = nil
			location.Address = 0
		}
		for _, function := range p.Function {
			function.Filename = ""
		}
		all = append(all, p)
	}
	merged, err := profile.Merge(all)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = merged.Write(&out)
	return out.Bytes(), err
}
