package envoy

import (
	"errors"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/server"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

func (s *service) ruleOptions() rules.Options {
	return rules.Options{MergeDomains: s.cfg.GRPC.MergeDomains, HideValues: s.cfg.GRPC.HideValues}
}

func (s *service) setRules(set *rules.Set) {
	s.server.SetRules(set)
	s.rules.Store(set)
}

func (s *service) Rules() server.Rules {
	set := s.rules.Load()
	if set == nil {
		return server.Rules{}
	}
	return server.Rules{Domains: len(set.Domains()), Rules: set.Len(), Warnings: faults(set.Warnings())}
}

// After a look at the rule files, Changed skips the next ones for restFactor times as long as it
// took, up to maxRest. Reading a large directory every second would take most of a core.
const (
	restFactor = 20
	maxRest    = 30 * time.Second
)

func (s *service) Changed() bool {
	began := time.Now()
	if began.Before(s.nextLook) {
		return false
	}
	changed := s.files.Changed()
	s.nextLook = time.Now().Add(min(restFactor*time.Since(began), maxRest))
	return changed
}

func (s *service) Load() (apply func(), err error) {
	set, err := s.loadFiles()
	return func() { s.setRules(set) }, err
}

// loadFiles reports errors as those of any other configuration file.
func (s *service) loadFiles() (*rules.Set, error) {
	options := s.ruleOptions()
	if isReload := s.rules.Load() != nil; isReload {
		options.Room = resources.ReloadRoom()
	}
	set, err := s.files.Load(options)
	if invalid, ok := errors.AsType[*rules.Error](err); ok {
		return nil, &config.Faults{List: faults(invalid.Problems)}
	}
	return set, err
}

func faults(problems []rules.Problem) (list []config.Fault) {
	for _, p := range problems {
		file := p.Source
		if !utf8.ValidString(file) || strings.ContainsFunc(file, func(r rune) bool { return !strconv.IsPrint(r) }) {
			file = strconv.Quote(file)
		}
		list = append(list, config.Fault{File: file, Line: p.Line, Detail: p.Detail})
	}
	return list
}
